{{- if include "driftless.rollout" . }}
{{- $servers := include "driftless.name" . }}
{{- $name := printf "%s-rollout" $servers }}
{{- $pods := list }}
{{- range $id := untilStep 1 (int (add1 .Values.replicas)) 1 }}
{{- $pods = append $pods (printf "%s-%d" $servers $id) }}
{{- end }}
{{- $rules := list
  (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" (list $servers) "verbs" (list "get"))
  (dict "apiGroups" (list "") "resources" (list "pods") "resourceNames" $pods "verbs" (list "get" "delete"))
  (dict "apiGroups" (list "") "resources" (list "pods/eviction") "resourceNames" $pods "verbs" (list "create")) }}
{{- $labels := "" }}
{{- if eq (include "driftless.rollout" .) "RollingUpdate" }}
{{- $resources := list "statefulsets" "statefulsets/status" }}
{{- $rules = append $rules (dict "apiGroups" (list "apps") "resources" $resources "resourceNames" (list $servers) "verbs" (list "patch")) }}
{{- /* Whoever lacks a right may not even relabel a Role that grants it, but may apply that Role unchanged. */}}
{{- $role := lookup "rbac.authorization.k8s.io/v1" "Role" .Release.Namespace $name }}
{{- if and (eq (toJson $role.rules) (toJson $rules)) (include "driftless.hasAdministrator" .) }}
{{- $own := include "driftless.labels" . | fromYaml }}
{{- $versions := pick (dig "metadata" "labels" dict $role) "app.kubernetes.io/version" "helm.sh/chart" }}
{{- $labels = merge $versions $own | toYaml }}
{{- end }}
{{- end }}
{{- include "driftless.account" (merge (dict "account" $name "rules" $rules "labels" $labels) .) }}
---
# Replaces the servers' outdated pods, each only while no other server is missing. It is ready when all are
# up to date and ready. The servers don't depend on it.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
spec:
  replicas: 1
  progressDeadlineSeconds: 3600
  # Recreate would wait for ever for a pod on a lost node. Helm 3 waits for replicas minus maxUnavailable pods, so
  # that must be 0. The old pod then runs until the new one is ready, but replaces nothing.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels:
      app.kubernetes.io/name: driftless
      app.kubernetes.io/instance: {{ .Release.Name }}
      driftless/task: rollout
  template:
    metadata:
      labels:
        {{- include "driftless.labels" . | nindent 8 }}
        app.kubernetes.io/component: operator
        driftless/task: rollout
    spec:
      {{- include "driftless.pod" (merge (dict "account" $name "token" true) .) | nindent 6 }}
      containers:
        - name: rollout
          {{- include "driftless.operator" . | nindent 10 }}
          env:
            - {name: XDG_STATE_HOME, value: /etc}
            # A new pod for each change, so that the readiness of before is not taken for the end of the rollout.
            - {name: ROLLOUT, value: {{ include "driftless.rolloutName" . | quote }}}
          args: [cluster, rollout, {{ $servers }}]
          readinessProbe:
            httpGet: {path: /, port: 7500}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 1
      volumes: {{- include "driftless.volumes" . | nindent 8 }}
{{- end }}
