{{- if and .Values.serviceMonitor.enabled .Values.networkPolicy.enabled (not .Values.networkPolicy.monitoring) }}
{{- fail "serviceMonitor.enabled: Prometheus may not connect to the servers. Say in networkPolicy.monitoring where it runs, such as [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]" }}
{{- end }}
{{- if and .Values.prometheusRule.enabled (not .Values.serviceMonitor.enabled) }}
{{- fail "prometheusRule.enabled: the alerts know the cluster by the name that serviceMonitor gives it. Set serviceMonitor.enabled, too, or use deploy/observability/alerts.yaml with a job of your own" }}
{{- end }}
{{- $cluster := printf "%s/%s" .Release.Namespace (include "driftless.name" .) }}
{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "driftless.name" . }}
  labels:
    {{- include "driftless.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels: {{- include "driftless.selector" . | nindent 6 }}
  endpoints:
    - port: admin
      interval: {{ .Values.serviceMonitor.interval }}
      # The alerts treat each Prometheus job as one cluster. The default job label is the Service's name, which is not
      # unique across namespaces.
      relabelings: [{targetLabel: job, replacement: {{ $cluster }}}]
{{- end }}
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "driftless.name" . }}
  labels:
    {{- include "driftless.labels" . | nindent 4 }}
    {{- with .Values.prometheusRule.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- $alerts := .Files.Get "files/alerts.yaml" | required "the chart lacks files/alerts.yaml" | replace `job=~".+"` (printf "job=%q" $cluster) }}
{{- /* An AlertmanagerConfig gets only the alerts whose label names its namespace, and an aggregation drops that label. */}}
spec: {{- regexReplaceAll `(?m)^( +)severity: .*$` $alerts (printf "${0}\n${1}namespace: %q" .Release.Namespace) | nindent 2 }}
{{- end }}
{{- if .Values.dashboard.enabled }}
---
# Grafana's sidecar finds dashboards by this label.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "driftless.name" . }}-dashboard
  labels:
    {{- include "driftless.labels" . | nindent 4 }}
    grafana_dashboard: "1"
data:
  driftless.json: {{ .Files.Get "files/dashboard.json" | required "the chart lacks files/dashboard.json" | toJson }}
{{- end }}
