{{- $servers := include "driftless.name" . }}
{{- $rolling := dig "spec" "updateStrategy" "rollingUpdate" nil (lookup "apps/v1" "StatefulSet" .Release.Namespace $servers) }}
{{- if and (include "driftless.rollout" .) $rolling }}
{{- if $rolling.partition }}
{{- fail (printf "the StatefulSet %s has a partition, and this chart has rollout.keep instead: finish or roll back that upgrade, and set the partition to 0 first" $servers) }}
{{- end }}
{{- $name := printf "%s-prepare" $servers }}
{{- $hook := dict "helm.sh/hook" "pre-upgrade,pre-rollback" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $rules := list (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" (list $servers) "verbs" (list "patch")) }}
{{- include "driftless.account" (merge (dict "account" $name "rules" $rules "annotations" $hook) .) }}
---
# Only for a StatefulSet that Kubernetes has been updating itself, as with the chart of 0.6.0. It has a default
# that is refused together with OnDelete, and that server-side apply can't remove.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
  annotations: {{ toJson (merge (dict "helm.sh/hook-weight" "1") $hook) }}
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        {{- include "driftless.labels" . | nindent 8 }}
        app.kubernetes.io/component: operator
    spec:
      {{- include "driftless.pod" (merge (dict "account" $name "token" true) .) | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: prepare
          {{- include "driftless.container" . | nindent 10 }}
          {{- include "driftless.smallResources" . | nindent 10 }}
          args: [cluster, rollout, {{ $servers }}, --prepare]
{{- end }}
