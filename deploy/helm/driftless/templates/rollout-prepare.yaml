{{- $servers := include "driftless.name" . }}
{{- $rolling := dig "spec" "updateStrategy" "rollingUpdate" nil (lookup "apps/v1" "StatefulSet" .Release.Namespace $servers) }}
{{- $strategy := include "driftless.rollout" . }}
{{- $notHeld := and $rolling (ne (toString $rolling.partition) (include "driftless.heldPartition" .)) }}
{{- /* A rollback runs the hooks that were rendered with its target, so this one can't depend on today's partition. */}}
{{- if or (and $strategy $notHeld) (and (eq $strategy "RollingUpdate") (include "driftless.hooks" .)) }}
{{- if and (eq $strategy "OnDelete") $rolling.partition }}
{{- fail (printf "the StatefulSet %s has a partition, which the strategy OnDelete does not allow: set the partition to 0 first, and use rollout.keep" $servers) }}
{{- end }}
{{- $name := printf "%s-prepare" $servers }}
{{- $hook := dict "helm.sh/hook" "pre-upgrade,pre-rollback" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $resources := list "statefulsets" }}
{{- /* Only the way from OnDelete writes the status. A later rollback may take that way, so the right is left out only
where it would stop a namespace's administrator. */}}
{{- if eq $strategy "RollingUpdate" }}
{{- if not (and (eq (include "driftless.grantedStrategy" .) $strategy) (include "driftless.hasAdministrator" .)) }}
{{- $resources = append $resources "statefulsets/status" }}
{{- end }}
{{- end }}
{{- $rules := list (dict "apiGroups" (list "apps") "resources" $resources "resourceNames" (list $servers) "verbs" (list "get" "patch")) }}
{{- include "driftless.account" (merge (dict "account" $name "rules" $rules "annotations" $hook) .) }}
---
# Makes way for the chart's update strategy. Helm would overwrite a partition that an operator has set, or refuse to, and
# server-side apply can't remove the default partition, which is refused together with OnDelete.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
  annotations: {{ toJson (merge (dict "helm.sh/hook-weight" "1") $hook) }}
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        {{- include "driftless.labels" . | nindent 8 }}
        app.kubernetes.io/component: operator
    spec:
      {{- include "driftless.pod" (merge (dict "account" $name "token" true) .) | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: prepare
          {{- include "driftless.container" . | nindent 10 }}
          {{- include "driftless.smallResources" . | nindent 10 }}
          args: [cluster, rollout, {{ $servers }}, {{ ternary "--prepare" "--hold" (eq $strategy "OnDelete") }}]
{{- end }}
