{{- $unfounded := include "driftless.unfounded" . }}
{{- if and .Values.bootstrap (or .Release.IsInstall $unfounded) }}
{{- $prefix := include "driftless.name" . }}
{{- $name := printf "%s-bootstrap%s" $prefix (ternary (printf "-%v" .Release.Revision) "" (ne $unfounded "")) }}
{{- $mark := "" }}
{{- $override := dict }}
{{- /* Without access to the Kubernetes API, as in Argo CD, lookup returns nothing at all instead of an empty list.
Helm performs no rollbacks in that case, so no rollback marker is needed. */}}
{{- $jobs := lookup "batch/v1" "Job" .Release.Namespace "" }}
{{- if $jobs }}
{{- $override = dict "name" (printf "%s-rendered" $prefix) "key" "inRollback" }}
{{- /* A rollback marker stays after its release is uninstalled. A new job therefore takes the first unused name, so
that a leftover marker can't disable the job. */}}
{{- range $number := untilStep 1 10000 1 }}
{{- if not $mark }}
{{- $candidate := printf "%s-rollback-%d" $prefix $number }}
{{- if not (lookup "v1" "ConfigMap" $.Release.Namespace $candidate) }}{{ $mark = $candidate }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- /* If the job exists already, keep its references to the ConfigMaps, because a job's pod template is immutable. */}}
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
# 'helm template' prints hooks, and kubectl applies them like any other object. In that case, this ConfigMap overrides
# the rollback marker below, because env takes precedence over envFrom. In a real rollback, Helm deletes this ConfigMap
# before it creates the job.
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
# This ConfigMap is the rollback marker, which tells the bootstrap job to do nothing. A rollback to this revision
# creates the job again, and the job would otherwise turn servers that have lost their volumes into an empty cluster.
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
# This job bootstraps the cluster. It is safe to restart its pod or to create the job again, because the job leaves an
# existing cluster alone. A job is immutable, so if it has not succeeded, an upgrade replaces it with a new job that
# continues the same bootstrap. Once a job has succeeded, upgrades create no further job.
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
        {{- /* A job's pod template is immutable, and Argo CD applies this job again with each version of the chart.
        The chart label therefore always names the first version. */}}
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
