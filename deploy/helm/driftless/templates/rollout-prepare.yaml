{{- $servers := include "driftless.name" . }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $servers }}
{{- $rolling := dig "spec" "updateStrategy" "rollingUpdate" nil $live }}
{{- $strategy := include "driftless.rollout" . }}
{{- $notHeld := and $rolling (ne (toString $rolling.partition) (include "driftless.heldPartition" .)) }}
{{- /* Such an upgrade would fail only after it had narrowed the rollout's Role, from which later upgrades take the strategy. */}}
{{- if and (eq $strategy "OnDelete") (not $notHeld) ($rolling).maxUnavailable }}
{{- range $live.metadata.managedFields }}
{{- if and (hasPrefix "helm" .manager) (eq .operation "Apply") (not (contains "f:maxUnavailable" (toJson .fieldsV1))) }}
{{- fail (printf "nothing was changed: Kubernetes has added maxUnavailable to the StatefulSet %s, which the strategy OnDelete does not allow. Upgrade once with the same replicas and without rollout.strategy=OnDelete, so that Helm's server-side apply owns that field, and then switch" $servers) }}
{{- end }}
{{- end }}
{{- end }}
{{- /* A rollback runs the hooks that were rendered for its target revision. The partition may have changed by then,
so with RollingUpdate and hooks enabled, this hook is rendered even if the current partition does not call for it. */}}
{{- if or (and $strategy $notHeld) (and (eq $strategy "RollingUpdate") (include "driftless.hooks" .)) }}
{{- if and (eq $strategy "OnDelete") $rolling.partition }}
{{- fail (printf "the StatefulSet %s has a partition, which the strategy OnDelete does not allow: set the partition to 0 first, and use rollout.keep" $servers) }}
{{- end }}
{{- $name := printf "%s-prepare" $servers }}
{{- $hook := dict "helm.sh/hook" "pre-upgrade,pre-rollback" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $resources := list "statefulsets" }}
{{- /* The job must patch statefulsets/status when the strategy changes from OnDelete to RollingUpdate. A later rollback
to this revision can make that change too, so the permission is included even if this upgrade does not need it. It is
omitted only if the release already uses RollingUpdate and the namespace has an administrator, because that user might
be the one who runs Helm, and can't grant the permission. */}}
{{- if eq $strategy "RollingUpdate" }}
{{- if not (and (eq (include "driftless.grantedStrategy" .) $strategy) (include "driftless.hasAdministrator" .)) }}
{{- $resources = append $resources "statefulsets/status" }}
{{- end }}
{{- end }}
{{- $rules := list (dict "apiGroups" (list "apps") "resources" $resources "resourceNames" (list $servers) "verbs" (list "get" "patch")) }}
{{- include "driftless.account" (merge (dict "account" $name "rules" $rules "annotations" $hook) .) }}
---
# This hook prepares the StatefulSet for the chart's update strategy. For RollingUpdate, it saves a hand-set partition
# in an annotation, because Helm would otherwise overwrite that partition or report a conflict. For OnDelete, it removes
# the default partition, which Kubernetes rejects with that strategy, and which server-side apply can't remove.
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
