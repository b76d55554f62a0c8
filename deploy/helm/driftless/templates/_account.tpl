{{- /* Renders a ServiceAccount, a Role and a RoleBinding in the release's namespace. The context supplies their name
in .account, the Role's rules in .rules, and for a hook its .annotations. If .labels is set, it replaces the
standard labels. */ -}}
{{- define "driftless.account" }}
apiVersion: v1
kind: ServiceAccount
{{ include "driftless.accountMetadata" . }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "driftless.accountMetadata" . }}
rules: {{- toYaml .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "driftless.accountMetadata" . }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .account }}}
subjects: [{kind: ServiceAccount, name: {{ .account }}}]
{{- end -}}

{{- define "driftless.accountMetadata" -}}
metadata:
  name: {{ .account }}
  labels: {{- .labels | default (include "driftless.labels" .) | nindent 4 }}
  {{- with .annotations }}
  annotations: {{ toJson . }}
  {{- end }}
{{- end -}}
