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
helm.sh/chart: {{ include "driftless.chart" . }}
{{- end -}}

{{- /* Flux appends +DIGEST to the version, and a label may have neither a plus nor more than 63 characters. */ -}}
{{- define "driftless.chart" -}}
{{- printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_." -}}
{{- end -}}

{{- define "driftless.tag" -}}{{ .Values.image.tag | default .Chart.AppVersion }}{{- end -}}

{{- /* The release of the image if it is 0.6 (or older) or 0.7. A tag need not name it, so an image that stays is taken to
be as old as the chart that installed it. */ -}}
{{- define "driftless.oldImage" -}}
{{- $tag := include "driftless.tag" . -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "driftless.name" .) -}}
{{- $chart := dig "metadata" "labels" "helm.sh/chart" "" $live -}}
{{- if regexMatch `^v?0\.[1-6]\.[0-9]+$` $tag -}}0.6
{{- else if regexMatch `^v?0\.7\.[0-9]+` $tag -}}0.7
{{- else if and (ne $tag .Chart.AppVersion) (eq $tag (dig "metadata" "labels" "app.kubernetes.io/version" "" $live)) -}}
{{- if eq $chart "driftless-0.1.0" -}}0.6
{{- else if hasPrefix "driftless-0.7." $chart -}}0.7
{{- else -}}{{ dig "metadata" "annotations" "driftless/old-image" "" $live }}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* The StatefulSet's strategy if the chart replaces pods itself, or else nothing. Images up to 0.6 have no command for
it, and those of 0.7 need OnDelete. 'helm upgrade --reuse-values' from an earlier chart lacks these values. */ -}}
{{- define "driftless.rollout" -}}
{{- if ne (.Values.rollout).enabled false -}}
{{- $image := include "driftless.oldImage" . -}}
{{- if (.Values.rollout).strategy -}}{{ .Values.rollout.strategy }}
{{- else if eq $image "0.7" -}}OnDelete
{{- else if not $image -}}{{ include "driftless.strategyByRights" . }}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* A partition above all pods, as in cmd/driftless/internal/kubernetes/partition.go, which explains it. */ -}}
{{- define "driftless.heldPartition" -}}1000{{- end -}}

{{- /* Not empty if there are access rules. An empty text counts, or removing the last rule would admit everybody. */ -}}
{{- define "driftless.hasRules" -}}{{ if kindIs "string" .Values.access }}true{{ end }}{{- end -}}

{{- /* What tells one rollout from the next. The text of the rules does not, because running servers read it again. */ -}}
{{- define "driftless.rolloutName" -}}
{{- $values := omit .Values "access" -}}
{{- if include "driftless.hasRules" . }}{{ $_ := set $values "access" true }}{{ end -}}
{{ toJson $values | sha256sum | trunc 16 }}-{{ .Chart.Version }}
{{- end -}}

{{- /* Not empty if jobs run before and after upgrades. Until there is a cluster, the image may be a wrong one. */ -}}
{{- define "driftless.hooks" -}}
{{- if and (ne .Values.scaleDownHook false) (not (include "driftless.unfounded" .)) }}true{{ end -}}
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
