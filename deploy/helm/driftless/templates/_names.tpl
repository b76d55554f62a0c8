{{- /* The name of everything: the release's, if that says what it is. */ -}}
{{- define "driftless.name" -}}
{{- if contains .Chart.Name .Release.Name -}}
{{- .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name .Chart.Name | trunc 40 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{- /* What never changes, by which servers are found. */ -}}
{{- define "driftless.selector" -}}
app.kubernetes.io/name: driftless
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/component: server
{{- end -}}

{{- define "driftless.labels" -}}
app.kubernetes.io/name: driftless
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/version: {{ include "driftless.tag" . | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}

{{- define "driftless.tag" -}}{{ .Values.image.tag | default .Chart.AppVersion }}{{- end -}}

{{- /* Not empty if the chart replaces pods itself. 'helm upgrade --reuse-values' from 0.6.0 has no such value, and
images up to 0.6 have no such command. */ -}}
{{- define "driftless.rollout" -}}
{{- $tooOld := regexMatch `^v?0\.[1-6]\.[0-9]+$` (include "driftless.tag" .) -}}
{{- if and (ne (.Values.rollout).enabled false) (not $tooOld) }}true{{ end -}}
{{- end -}}

{{- /* Where the servers are: the domain under which each has its name, and that of them all. */ -}}
{{- define "driftless.peers" -}}
{{ include "driftless.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}
{{- define "driftless.clients" -}}
{{ include "driftless.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "driftless.clientSecret" -}}{{ .Values.tls.clientSecret | default (printf "%s-clients" (include "driftless.name" .)) }}{{- end -}}
{{- define "driftless.peerSecret" -}}{{ .Values.tls.peerSecret | default (printf "%s-peers" (include "driftless.name" .)) }}{{- end -}}

{{- /* In an upgrade of servers that are no cluster yet: the name by which they are to be founded, which is the
unique id of the first job that was to do so. No job has succeeded then, and nobody is ready. */ -}}
{{- define "driftless.unfounded" -}}
{{- $name := "" -}}
{{- range (lookup "batch/v1" "Job" .Release.Namespace "").items -}}
{{- if and (hasPrefix (printf "%s-bootstrap" (include "driftless.name" $)) .metadata.name) (not (dig "status" "succeeded" 0 .)) -}}
{{- $name = (first (first .spec.template.spec.containers).env).value | default .metadata.uid -}}
{{- end -}}
{{- end -}}
{{- $servers := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "driftless.name" .) -}}
{{- if and .Release.IsUpgrade (not (dig "status" "readyReplicas" 0 $servers)) -}}{{ $name }}{{- end -}}
{{- end -}}
