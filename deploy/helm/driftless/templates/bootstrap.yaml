{{- $unfounded := include "driftless.unfounded" . }}
{{- if and .Values.bootstrap (or .Release.IsInstall $unfounded) }}
{{- $prefix := include "driftless.name" . }}
{{- $name := printf "%s-bootstrap%s" $prefix (ternary (printf "-%v" .Release.Revision) "" (ne $unfounded "")) }}
{{- $mark := "" }}
{{- $override := dict }}
{{- /* Without access to the Kubernetes API, as in Argo CD, lookup returns nothing at all instead of an empty list.
Helm performs no rollbacks in that case, so the job needs no rollback marker, which is the ConfigMap below that
disables the job during a rollback. */}}
{{- $jobs := lookup "batch/v1" "Job" .Release.Namespace "" }}
{{- if $jobs }}
{{- $override = dict "name" (printf "%s-rendered" $prefix) "key" "inRollback" }}
{{- /* The ConfigMap that disables the job during a rollback (the rollback marker) stays after its release is
uninstalled. A new job's marker therefore gets the first unused name, so that a leftover marker can't
disable the job. */}}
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
# The next ConfigMap, the rollback marker, disables the bootstrap job. If the output of 'helm template' is applied with
# kubectl, hooks are created like any other object, so the marker exists without any rollback. This ConfigMap then keeps
# the job enabled, because the job reads it through env, which overrides the marker's envFrom. In a real rollback, Helm
# deletes this ConfigMap before it creates the job.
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
# This job bootstraps the cluster. If the job runs again, it leaves an existing cluster alone, but creates an empty
# cluster if all servers have lost their volumes. If the job has not succeeded and no server is ready, a Helm upgrade
# creates a new job that continues the same bootstrap, because a job can't be modified.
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
        The chart label therefore keeps the value that stored jobs have. */}}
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
