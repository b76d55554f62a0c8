{{- /* What all pods have in common: they run as nobody, with no rights and no shell. */ -}}
{{- define "driftless.pod" -}}
serviceAccountName: {{ .account | default (include "driftless.name" .) }}
automountServiceAccountToken: {{ .token | default false }}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.image.pullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end -}}

{{- define "driftless.container" -}}
image: "{{ .Values.image.repository }}:{{ include "driftless.tag" . }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end -}}

{{- define "driftless.smallResources" -}}
resources:
  requests: {cpu: 50m, memory: 32Mi, ephemeral-storage: 1Mi}
  limits: {memory: 128Mi, ephemeral-storage: 16Mi}
{{- end -}}

{{- /* A container that runs one command: the cluster is its context. */ -}}
{{- define "driftless.operator" -}}
{{ include "driftless.container" . }}
{{ include "driftless.smallResources" . }}
volumeMounts:
  - {name: settings, mountPath: /etc/driftless, readOnly: true}
  {{- if or .Values.tls.source .hook }}
  - {name: clients, mountPath: /certificates/clients, readOnly: true}
  {{- end }}
{{- end -}}

{{- /* A .hook runs before the upgrade, with the settings of before. They may name certificates that the upgrade
turns off, and the upgrade may turn on some that are not issued yet. */ -}}
{{- define "driftless.volumes" -}}
- name: settings
  configMap:
    name: {{ include "driftless.name" . }}
    items:
      - {key: driftless.yaml, path: driftless.yaml}
      - {key: context, path: context}
      - {key: cluster.json, path: contexts/cluster.json}
{{- if or .Values.tls.source .hook }}
- name: clients
  secret: {secretName: {{ include "driftless.clientSecret" . }}, defaultMode: 0440{{ if .hook }}, optional: true{{ end }}}
{{- end }}
{{- end -}}
