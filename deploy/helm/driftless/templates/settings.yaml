{{- $to := get .Values.settings "backup-to" }}
{{- if and $to (not (hasPrefix "s3://" $to)) (not (and .Values.backup.claim (regexMatch "^/backups(/|$)" (clean $to)))) }}
{{- fail "settings.backup-to: name a bucket as s3://BUCKET/PREFIX, or set backup.claim and name /backups, where it is mounted" }}
{{- end }}
{{- if and (not $to) (or .Values.backup.claim .Values.backup.credentialsSecret (pick .Values.settings "backup-every" "backup-keep" "backup-keep-for")) }}
{{- fail "settings.backup-to is not set, so the servers would take no backups: set it, or remove backup.claim, backup.credentialsSecret and the other settings.backup-*" }}
{{- end }}
{{- if and (hasKey .Values "access") (not (.Values.access | default "" | trim)) }}
{{- fail "access is empty: give it the text of the rules, or '# nobody' to admit only operators, or set access=none to let every client use all keys" }}
{{- end }}
{{- $needsThisRelease := or (eq (include "driftless.tlsSource" .) "chart") (and .Values.access (not (include "driftless.hasRules" .))) }}
{{- if and $needsThisRelease (regexMatch `^v0\.14\.` (include "driftless.tag" .)) }}
{{- fail "image.tag: 0.14.0 supports neither the chart's own certificates nor access=none: use 'helm rollback', or set tls.source and remove access=none" }}
{{- end }}
{{- if and (hasKey .Values.settings "operators") (not (regexMatch `[^,\s]` (.Values.settings.operators | default ""))) }}
{{- fail "settings.operators is empty: list the names of the operators' certificates, or remove the value" }}
{{- end }}
{{- if and (include "driftless.operators" .) (not (include "driftless.hasTLS" .)) }}
{{- fail "access and settings.operators know clients by their certificates, so they can't be used with tls.source=none" }}
{{- end }}
{{- $name := include "driftless.name" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
  annotations:
    driftless/tls-source: {{ include "driftless.tlsSource" . }}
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
    {{- if include "driftless.hasTLS" . }}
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
    {{- if include "driftless.hasRules" . }}
    access: /access/access.txt
    {{- else if .Values.access }}
    access: none
    {{- end }}
    {{- with include "driftless.operators" . }}
    operators: {{ toJson . }}
    {{- end }}
    {{- /* Plaintext ports check the Host header, and the admin port is plaintext even with TLS. */}}
    {{- $hosts := list $name (printf "%s-peers" $name) }}
    {{- range $id := untilStep 1 (int (add1 .Values.replicas)) 1 }}
    {{- $hosts = append $hosts (printf "%s-%d.%s-peers" $name $id $name) }}
    {{- end }}
    hosts:
      {{- range $host := $hosts }}
      {{- range include "driftless.aliases" (merge (dict "host" $host) $) | splitList "," }}
      - {{ . }}
      {{- end }}
      {{- end }}
      {{- range .Values.settings.hosts }}
      - {{ toJson . }}
      {{- end }}
    {{- range $setting, $value := omit .Values.settings "operators" "hosts" }}
    {{- if ne (toString $value) "" }}
    {{ $setting }}: {{ toJson $value }}
    {{- end }}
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
    {{- if include "driftless.hasTLS" . }}
    {{- $_ := set $context "ca" "/certificates/clients/ca.crt" }}
    {{- $_ := set $context "certificate" "/certificates/clients/tls.crt" }}
    {{- $_ := set $context "key" "/certificates/clients/tls.key" }}
    {{- end }}
    {{ toJson $context }}
