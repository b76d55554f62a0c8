{{- /* With the strategy RollingUpdate, the rollout controller needs permission to patch statefulsets/status. The
built-in role admin lacks that permission, so a namespace administrator can't grant it. A chart can't find out
who is installing it, so these templates choose the strategy from the Roles and RoleBindings in the namespace. */ -}}

{{- /* Returns the strategy that the installed rollout Role permits, or nothing if there is no such Role. The Role is
used instead of the StatefulSet, because the StatefulSet is deleted while its volumes are resized. */ -}}
{{- define "driftless.grantedStrategy" -}}
{{- $name := printf "%s-rollout" (include "driftless.name" .) -}}
{{- with lookup "rbac.authorization.k8s.io/v1" "Role" .Release.Namespace $name -}}
{{- ternary "RollingUpdate" "OnDelete" (contains "statefulsets/status" (toJson .rules)) -}}
{{- end -}}
{{- end -}}

{{- /* Returns a non-empty string if a RoleBinding in the namespace grants the role admin. */ -}}
{{- define "driftless.hasAdministrator" -}}
{{- range (lookup "rbac.authorization.k8s.io/v1" "RoleBinding" .Release.Namespace "").items -}}
{{- if and (eq .roleRef.kind "ClusterRole") (has .roleRef.name (list "admin" "system:aggregate-to-admin")) -}}
true
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* Chooses the strategy if rollout.strategy is empty. If the rollout controller's Role exists, the strategy
stays the same, so that an upgrade needs no new permission. Otherwise the strategy is OnDelete if a RoleBinding in the
namespace grants admin, and RollingUpdate if none does. A StatefulSet whose partition was set by hand also gets
RollingUpdate, because Kubernetes rejects a partition with OnDelete. */ -}}
{{- define "driftless.strategyByRights" -}}
{{- $granted := include "driftless.grantedStrategy" . -}}
{{- if $granted -}}{{ $granted }}
{{- else -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "driftless.name" .) -}}
{{- $partition := dig "spec" "updateStrategy" "rollingUpdate" "partition" 0 $live | toString -}}
{{- $noCanary := has $partition (list "0" (include "driftless.heldPartition" .)) -}}
{{- if and $noCanary (include "driftless.hasAdministrator" .) -}}OnDelete{{- else -}}RollingUpdate{{- end -}}
{{- end -}}
{{- end -}}
