{{- $to := get .Values.settings "backup-to" }}
{{- if and $to (not (hasPrefix "s3://" $to)) (not (and .Values.backup.claim (regexMatch "^/backups(/|$)" (clean $to)))) }}
{{- fail "settings.backup-to: name a bucket as s3://BUCKET/PREFIX, or set backup.claim and name /backups, where it is mounted" }}
{{- end }}
{{- if and (not $to) (or .Values.backup.claim .Values.backup.credentialsSecret (pick .Values.settings "backup-every" "backup-keep" "backup-keep-for")) }}
{{- fail "settings.backup-to is not set, so the servers would take no backups: set it, or remove backup.claim, backup.credentialsSecret and the other settings.backup-*" }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "driftless.name" . }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
data:
  # The configuration file that all servers share. The StatefulSet sets each server's ID and advertised addresses in
  # environment variables.
  driftless.yaml: |
    directory: /data
    address: ":7400"
    peer-address: ":7300"
    admin-address: ":7500"
    join: {{ include "driftless.clients" . }}:7400
    wait: true
    peers:
      {{- range $id := untilStep 1 (int (add1 .Values.replicas)) 1 }}
      {{ $id }}: {{ include "driftless.name" $ }}-{{ $id }}.{{ include "driftless.peers" $ }}:7300
      {{- end }}
    {{- if .Values.tls.source }}
    ca: /certificates/clients/ca.crt
    certificate: /certificates/clients/tls.crt
    key: /certificates/clients/tls.key
    peer-ca: /certificates/peers/ca.crt
    peer-certificate: /certificates/peers/tls.crt
    peer-key: /certificates/peers/tls.key
    peer-name: {{ include "driftless.peers" . }}
    {{- else }}
    plaintext: true
    {{- end }}
    {{- $settings := .Values.settings }}
    {{- if include "driftless.hasRules" . }}
    {{- /* The servers and the chart's jobs share one certificate. Its name is added to the setting operators, which
    lists the clients that may administer the cluster and bypass the access rules. */}}
    {{- $named := get $settings "operators" | splitList "," }}
    {{- $settings = omit $settings "operators" }}
    access: /access/access.txt
    operators: {{ prepend $named (include "driftless.clients" .) | compact | uniq | join "," | toJson }}
    {{- end }}
    {{- range $name, $value := $settings }}
    {{ $name }}: {{ toJson $value }}
    {{- end }}
  # The client configuration (see 'driftless context'), with which commands in the chart's pods reach this cluster
  # without flags.
  context: cluster
  cluster.json: |
    {{- $servers := list }}
    {{- range $id := untilStep 1 (int (add1 .Values.replicas)) 1 }}
    {{- $servers = append $servers (printf "%s-%d.%s:7400" (include "driftless.name" $) $id (include "driftless.peers" $)) }}
    {{- end }}
    {{- $context := dict "servers" $servers }}
    {{- if .Values.tls.source }}
    {{- $_ := set $context "ca" "/certificates/clients/ca.crt" }}
    {{- $_ := set $context "certificate" "/certificates/clients/tls.crt" }}
    {{- $_ := set $context "key" "/certificates/clients/tls.key" }}
    {{- end }}
    {{ toJson $context }}
