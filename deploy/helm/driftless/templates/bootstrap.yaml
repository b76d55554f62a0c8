{{- $unfounded := include "driftless.unfounded" . }}
{{- if and .Values.bootstrap (or .Release.IsInstall $unfounded) }}
{{- $prefix := include "driftless.name" . }}
{{- $name := printf "%s-bootstrap%s" $prefix (ternary (printf "-%v" .Release.Revision) "" (ne $unfounded "")) }}
{{- $mark := "" }}
{{- $override := dict }}
{{- /* Without a view of the cluster, as in Argo CD, there is not even an empty list of jobs, and no rollback by Helm. */}}
{{- $jobs := lookup "batch/v1" "Job" .Release.Namespace "" }}
{{- if $jobs }}
{{- $override = dict "name" (printf "%s-rendered" $prefix) "key" "inRollback" }}
{{- /* A mark outlives its release and must not stop the next one, so a new job takes the first name that is free. */}}
{{- range $number := untilStep 1 10000 1 }}
{{- if not $mark }}
{{- $candidate := printf "%s-rollback-%d" $prefix $number }}
{{- if not (lookup "v1" "ConfigMap" $.Release.Namespace $candidate) }}{{ $mark = $candidate }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- /* A job that exists keeps what it has, because Kubernetes refuses any change of its pods. */}}
{{- range $jobs.items }}
{{- if eq .metadata.name $name }}
{{- $container := first .spec.template.spec.containers }}
{{- $mark = "" }}
{{- $override = dict }}
{{- range $container.envFrom }}
{{- $source := dig "configMapRef" "name" "" . }}
{{- if hasPrefix (printf "%s-rollback-" $prefix) $source }}{{ $mark = $source }}{{ end }}
{{- end }}
{{- range $container.env }}
{{- if eq .name "DRIFTLESS_IN_ROLLBACK" }}{{ $override = dig "valueFrom" "configMapKeyRef" dict . }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- if $mark }}
# 'helm template' prints hooks, and kubectl applies them like any other object. This ConfigMap then cancels the mark
# below, because env takes precedence over envFrom. In a real rollback, Helm deletes it before it creates the job.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $prefix }}-rendered
  labels: {{- include "driftless.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  inRollback: "false"
---
# A rollback to this revision brings the job back, which would turn servers that have lost their volumes into an empty
# cluster. This mark tells the job to do nothing.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $mark }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation
data:
  DRIFTLESS_IN_ROLLBACK: "true"
---
{{- end }}
# Founds the cluster: the one act by which it comes to be. Its pod may be started again, and
# the job created again: it keeps a cluster that exists.
# What a job does can't be changed. So an upgrade puts another one in the place of one that has not
# succeeded, to go on with the same founding. After one that has there is no other.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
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
          {{- with $mark }}
          envFrom: [{configMapRef: {name: {{ . }}, optional: true}}]
          {{- end }}
          env:
            - name: JOB
              {{- if $unfounded }}
              value: {{ $unfounded }}
              {{- else }}
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['batch.kubernetes.io/controller-uid']"}}
              {{- end }}
            - {name: XDG_STATE_HOME, value: /etc}
            {{- with $override }}
            - name: DRIFTLESS_IN_ROLLBACK
              valueFrom:
                configMapKeyRef: {name: {{ .name }}, key: {{ .key }}, optional: true}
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
