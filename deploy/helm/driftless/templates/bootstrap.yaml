{{- $unfounded := include "driftless.unfounded" . }}
{{- if and .Values.bootstrap (or .Release.IsInstall $unfounded) }}
{{- /* Only Helm itself rolls back, and only it gets a list, even an empty one. For others the job must never change. */}}
{{- $mayRollBack := lookup "batch/v1" "Job" .Release.Namespace "" }}
{{- $key := randAlpha 16 }}
{{- if $mayRollBack }}
# A rollback to this revision brings the job back, which would turn servers that have lost their volumes into an empty
# cluster. This mark tells it so. Its key is random, since it outlives the release and must not stop the next one.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "driftless.name" . }}-rollback
  labels: {{- include "driftless.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation
data:
  {{ $key }}: "true"
---
{{- end }}
# Founds the cluster: the one act by which it comes to be. Its pod may be started again, and
# the job created again: it keeps a cluster that exists.
# What a job does can't be changed. So an upgrade puts another one in the place of one that has not
# succeeded, to go on with the same founding. After one that has there is no other.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "driftless.name" . }}-bootstrap{{ if $unfounded }}-{{ .Release.Revision }}{{ end }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
spec:
  backoffLimit: 10
  template:
    metadata:
      labels:
        {{- /* Kubernetes refuses any change of a job's pods. Argo CD applies this job with each chart, so the label
        stays that of the first one. */}}
        {{- include "driftless.labels" . | replace (include "driftless.chart" .) "driftless-0.1.0" | nindent 8 }}
        app.kubernetes.io/component: operator
    spec:
      {{- include "driftless.pod" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: bootstrap
          {{- include "driftless.operator" . | nindent 10 }}
          env:
            - name: JOB
              {{- if $unfounded }}
              value: {{ $unfounded }}
              {{- else }}
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['batch.kubernetes.io/controller-uid']"}}
              {{- end }}
            - {name: XDG_STATE_HOME, value: /etc}
            {{- if $mayRollBack }}
            - name: DRIFTLESS_IN_ROLLBACK
              valueFrom:
                configMapKeyRef: {name: {{ include "driftless.name" . }}-rollback, key: {{ $key }}, optional: true}
            {{- end }}
          args:
            - cluster
            - bootstrap
            - --once=$(JOB)
            - --timeout=10m
            {{- range $id := untilStep 1 (int (add1 .Values.replicas)) 1 }}
            - {{ $id }}={{ include "driftless.name" $ }}-{{ $id }}.{{ include "driftless.peers" $ }}:7400
            {{- end }}
      volumes: {{- include "driftless.volumes" . | nindent 8 }}
{{- end }}
