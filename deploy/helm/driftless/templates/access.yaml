{{- if include "driftless.hasRules" . }}
# The access rules have a ConfigMap of their own, which only the servers mount. The hooks of the upgrade that turns the
# rules on can therefore start before this ConfigMap exists.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "driftless.name" . }}-access
  labels: {{- include "driftless.labels" . | nindent 4 }}
data:
  access.txt: {{ quote .Values.access }}
{{- end }}
