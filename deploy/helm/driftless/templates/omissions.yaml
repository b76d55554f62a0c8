{{- /* An upgrade that sets any value forgets all earlier values, unless it is told to reuse them. This template renders
nothing, but fails such an upgrade if it would change the certificates or end a protection of the installed release.
Helm has changed nothing at that point. None of these values has a default, so that the user can state each change. */ -}}
{{- $name := include "driftless.name" . }}
{{- $installed := include "driftless.installedSettings" . }}
{{- $omitted := list }}
{{- if $installed }}

{{- $source := include "driftless.installedTLSSource" . }}
{{- if and (not .Values.tls.source) (eq $source "none") }}
{{- $omitted = append $omitted "turn TLS on, which locks out all present clients: set tls.source=none to keep plaintext, or tls.source=chart to turn TLS on" }}
{{- else if and (not .Values.tls.source) (ne $source "chart") }}
{{- $omitted = append $omitted (printf "replace the certificates, which locks out all present clients: set tls.source to %s to keep them, or to chart to replace them" $source) }}
{{- end }}

{{- if and (contains "\naccess: /" $installed) (not .Values.access) }}
{{- $omitted = append $omitted "turn the access rules off: set access to the rules to keep them, or access=none to let every client use all keys" }}
{{- end }}

{{- if and (contains "\noperators: " $installed) (include "driftless.hasTLS" .) (not (include "driftless.operators" .)) }}
{{- $omitted = append $omitted (printf "make every client an operator: list the operators in settings.operators, at least %s" (include "driftless.clients" .)) }}
{{- end }}

{{- if and .Values.networkPolicy.enabled (not (hasKey .Values.networkPolicy "clients")) }}
{{- range dig "spec" "ingress" list (lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace $name) }}
{{- if and .from (contains `"port":"clients"` (toJson .ports)) }}
{{- $omitted = append $omitted "open the client port to all pods: set networkPolicy.clients to its sources to keep them, or to [] to admit all" }}
{{- end }}
{{- end }}
{{- end }}

{{- if and (regexMatch `\nbackup-to: "[^"]` $installed) (not (hasKey .Values.settings "backup-to")) }}
{{- $omitted = append $omitted "end the backups: set settings.backup-to to their destination to keep them, or to an empty string to end them" }}
{{- end }}

{{- if not (hasKey .Values.backup "schedule") }}
{{- if lookup "batch/v1" "CronJob" .Release.Namespace (printf "%s-backup" $name) }}
{{- $omitted = append $omitted "delete the CronJob for backups: set backup.schedule to keep it, or to an empty string to delete it" }}
{{- end }}
{{- end }}

{{- end }}
{{- with $omitted }}
{{- fail (printf "nothing was changed, because values are missing. This upgrade would\n- %s\nIf you have set such a value earlier, --reset-then-reuse-values keeps it." (join "\n- " .)) }}
{{- end }}
