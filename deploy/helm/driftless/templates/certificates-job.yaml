{{- if eq (include "driftless.tlsSource" .) "chart" }}
{{- $servers := include "driftless.name" . }}
{{- $name := printf "%s-certificates" $servers }}
{{- $ca := printf "%s-ca" $servers }}
{{- $secrets := list $ca (include "driftless.clientSecret" .) (include "driftless.peerSecret" .) }}
{{- $applications := list }}
{{- /* A release's stored values may lack the list, and 'helm upgrade --reuse-values' never adds it. */}}
{{- range dig "applications" (list "default") .Values.tls }}
{{- $secrets = append $secrets (printf "%s-app-%s" $servers .) }}
{{- $applications = append $applications (printf "%s=%s" (last $secrets) .) }}
{{- end }}
{{- $rules := list (dict "apiGroups" (list "") "resources" (list "secrets") "resourceNames" $secrets "verbs" (list "get" "create" "patch")) }}
{{- include "driftless.account" (merge (dict "account" $name "rules" $rules) .) }}
---
# This job issues certificates into the Secrets that don't exist yet, and the other pods wait for those Secrets. The
# Secrets are not among the manifests, so rendering needs no random keys, and uninstalling keeps them, like the volumes.
# A job can't be modified, so each revision and each change of the values gets a job with a new name.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ list .Release.Revision (include "driftless.rolloutName" .) | toJson | sha256sum | trunc 8 }}
  labels:
    {{- include "driftless.labels" . | nindent 4 }}
    driftless/task: certificates
spec:
  backoffLimit: 10
  template:
    metadata:
      labels:
        {{- include "driftless.labels" . | nindent 8 }}
        app.kubernetes.io/component: operator
        driftless/task: certificates
    spec:
      {{- include "driftless.pod" (merge (dict "account" $name "token" true) .) | nindent 6 }}
      # A failed pod stays, so that its log tells why.
      restartPolicy: Never
      containers:
        - name: issue
          {{- include "driftless.container" . | nindent 10 }}
          {{- include "driftless.smallResources" . | nindent 10 }}
          args:
            - cluster
            - issue-secrets
            - --ca-secret={{ $ca }}
            - --server-secret={{ include "driftless.clientSecret" . }}
            - --server-hosts={{ include "driftless.aliases" (merge (dict "host" $servers) .) }},*.{{ include "driftless.peers" . }},localhost,127.0.0.1
            - --peer-secret={{ include "driftless.peerSecret" . }}
            - --peer-name={{ include "driftless.peers" . }}
            {{- range $applications }}
            - --application={{ . }}
            {{- end }}
{{- end }}
