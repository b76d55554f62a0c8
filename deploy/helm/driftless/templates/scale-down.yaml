{{- if include "driftless.hooks" . }}
{{- $hook := merge (dict "hook" true) . }}
# Before there are fewer pods, the cluster has fewer members: those that will be gone hand over
# and leave while they can still be counted. Nothing happens where none is to go.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "driftless.name" . }}-scale-down
  labels: {{- include "driftless.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        {{- include "driftless.labels" . | nindent 8 }}
        app.kubernetes.io/component: operator
    spec:
      {{- include "driftless.pod" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: remove
          {{- include "driftless.operator" $hook | nindent 10 }}
          env:
            - {name: XDG_STATE_HOME, value: /etc}
          args: [cluster, remove, --above={{ .Values.replicas }}, --timeout=1m]
      volumes: {{- include "driftless.volumes" $hook | nindent 8 }}
{{- end }}
