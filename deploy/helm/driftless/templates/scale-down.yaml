{{- if include "driftless.hooks" . }}
{{- $hook := merge (dict "hook" true) . }}
{{- /* The job needs a leader. So it must not stand in the way of an upgrade that repairs the servers, and removes none. */}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "driftless.name" .) }}
{{- $isRepair := and (eq (dig "spec" "replicas" 0 $live | int) (int .Values.replicas)) (not (dig "status" "readyReplicas" 0 $live)) }}
# This hook removes the members whose IDs exceed the new number of replicas. It runs before their pods stop, while those
# members still count towards the quorum and can transfer leadership. If there are no such members, it does nothing.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "driftless.name" . }}-scale-down
  labels: {{- include "driftless.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ if not $isRepair }}pre-upgrade,{{ end }}pre-rollback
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
