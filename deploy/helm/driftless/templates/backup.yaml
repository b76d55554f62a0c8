{{- with .Values.backup }}
{{- if .schedule }}
# The CronJob's init container writes the backup to a file. The container from backup.carrier, which uploads the file,
# starts only if the backup has succeeded. With a pipe instead of a file, that container could not tell a truncated
# backup from a complete backup.
{{- $name := printf "%s-backup" (include "driftless.name" $) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "driftless.labels" $ | nindent 4 }}
  {{- with ($.Values.serviceAccount).annotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  labels: {{- include "driftless.labels" $ | nindent 4 }}
spec:
  schedule: {{ .schedule | quote }}
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 600
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 3000
      template:
        metadata:
          labels:
            {{- include "driftless.labels" $ | nindent 12 }}
            app.kubernetes.io/component: operator
        spec:
          {{- include "driftless.pod" (merge (dict "account" $name) $) | nindent 10 }}
          restartPolicy: Never
          initContainers:
            - name: backup
              {{- include "driftless.operator" $ | nindent 14 }}
                - {name: backup, mountPath: /backup}
              env:
                - {name: XDG_STATE_HOME, value: /etc}
              args: [cluster, backup, --timeout=10m, /backup/driftless]
          containers:
            - name: carry
              {{- toYaml .carrier | nindent 14 }}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              resources:
                requests: {cpu: 50m, memory: 64Mi, ephemeral-storage: {{ trimSuffix "B" .size }}}
                limits: {memory: 512Mi, ephemeral-storage: {{ trimSuffix "B" .size }}}
              volumeMounts:
                - {name: backup, mountPath: /backup}
          volumes:
            {{- include "driftless.volumes" $ | nindent 12 }}
            - name: backup
              emptyDir: {sizeLimit: {{ trimSuffix "B" .size }}}
{{- end }}
{{- end }}
