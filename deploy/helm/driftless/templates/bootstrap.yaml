{{- $unfounded := include "driftless.unfounded" . }}
{{- $prefix := printf "%s-bootstrap" (include "driftless.name" .) }}
{{- $name := ternary (printf "%s-%v" $prefix .Release.Revision) $prefix (ne $unfounded "") }}
{{- $hasJob := and .Values.bootstrap (or .Release.IsInstall $unfounded) }}
{{- /* A rollback brings an earlier job back, which would turn servers that have lost their volumes into an empty
cluster. So each job watches one key of a ConfigMap, and each upgrade sets the keys of the jobs before it. An
installation must not render that ConfigMap even as a hook, because 'helm template' prints hooks, and kubectl applies
them. Without a view of the cluster, as in Argo CD, there is not even an empty list of jobs, and no rollback by Helm. */}}
{{- $jobs := lookup "batch/v1" "Job" .Release.Namespace "" }}
{{- $marksName := printf "%s-superseded" (include "driftless.name" .) }}
{{- $marks := dig "data" dict (lookup "v1" "ConfigMap" .Release.Namespace $marksName) }}
{{- $existing := dict }}
{{- range $job := $jobs.items }}
{{- if hasPrefix $prefix $job.metadata.name }}
{{- $watched := dict }}
{{- range (first $job.spec.template.spec.containers).env }}
{{- if eq .name "DRIFTLESS_IN_ROLLBACK" }}{{ $watched = dig "valueFrom" "configMapKeyRef" dict . }}{{ end }}
{{- end }}
{{- if and $hasJob (eq $job.metadata.name $name) }}{{ $existing = dict "watched" $watched }}
{{- else if and $.Release.IsUpgrade $watched }}{{ $_ := set $marks $watched.key "true" }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $jobs .Release.IsUpgrade }}
{{- /* The first job may have been deleted by hand. */}}
{{- $_ := set $marks "first" "true" }}
# The bootstrap jobs that must do nothing if a rollback brings them back. It is a hook, so a rollback does not remove it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $marksName }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
data: {{- toYaml $marks | nindent 2 }}
---
{{- end }}
{{- if $hasJob }}
{{- /* The marks outlive the release, so a new job derives a key that is not among them. A job that exists keeps what it
has, because Kubernetes refuses any change of its pods. */}}
{{- $watched := dict }}
{{- if $existing }}{{ $watched = $existing.watched }}
{{- else if $marks }}{{ $watched = dict "name" $marksName "key" (printf "after-%s" (toJson $marks | sha256sum | trunc 16)) }}
{{- else if $jobs }}{{ $watched = dict "name" $marksName "key" "first" }}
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
          env:
            - name: JOB
              {{- if $unfounded }}
              value: {{ $unfounded }}
              {{- else }}
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['batch.kubernetes.io/controller-uid']"}}
              {{- end }}
            - {name: XDG_STATE_HOME, value: /etc}
            {{- with $watched }}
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
