{{- /* The settings that all pods share. The pods run as an unprivileged user, and get a service account token only if
.token is set. */ -}}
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

{{- /* The settings of a container that runs a driftless command against the cluster. The mounted ConfigMap tells
the command the servers' addresses and which certificate to use. */ -}}
{{- define "driftless.operator" -}}
{{ include "driftless.container" . }}
{{ include "driftless.smallResources" . }}
volumeMounts:
  - {name: settings, mountPath: /etc/driftless, readOnly: true}
  {{- if or (include "driftless.hasTLS" .) .hook }}
  - {name: clients, mountPath: /certificates/clients, readOnly: true}
  {{- end }}
{{- end -}}

{{- /* The volumes with the configuration and the client certificate. If .hook is set, the certificate's volume is
always present, because a hook that runs before an upgrade uses the old configuration, which may need TLS although
the new values turn TLS off. That volume is optional, because its Secret may not exist. */ -}}
{{- define "driftless.volumes" -}}
- name: settings
  configMap:
    name: {{ include "driftless.name" . }}
    items:
      - {key: driftless.yaml, path: driftless.yaml}
      - {key: context, path: context}
      - {key: cluster.json, path: contexts/cluster.json}
{{- if or (include "driftless.hasTLS" .) .hook }}
- name: clients
  secret: {secretName: {{ include "driftless.clientSecret" . }}, defaultMode: 0440{{ if .hook }}, optional: true{{ end }}}
{{- end }}
{{- end -}}
