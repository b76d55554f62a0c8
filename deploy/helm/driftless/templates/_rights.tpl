{{- /* RollingUpdate needs the right to patch statefulsets/status. Kubernetes' role admin lacks it, and so can't grant
it. A chart can't ask who installs it, so these templates go by what the namespace shows. */ -}}

{{- /* The strategy that the rights of the installed rollout allow, or nothing if there is no rollout. The Role tells
that even while the StatefulSet is deleted to change the size of its volumes. */ -}}
{{- define "driftless.grantedStrategy" -}}
{{- $name := printf "%s-rollout" (include "driftless.name" .) -}}
{{- with lookup "rbac.authorization.k8s.io/v1" "Role" .Release.Namespace $name -}}
{{- ternary "RollingUpdate" "OnDelete" (contains "statefulsets/status" (toJson .rules)) -}}
{{- end -}}
{{- end -}}

{{- /* Not empty if the namespace has an administrator of its own. */ -}}
{{- define "driftless.hasAdministrator" -}}
{{- range (lookup "rbac.authorization.k8s.io/v1" "RoleBinding" .Release.Namespace "").items -}}
{{- if and (eq .roleRef.kind "ClusterRole") (has .roleRef.name (list "admin" "system:aggregate-to-admin")) -}}
true
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* An upgrade keeps its strategy, and so asks for no new right. OnDelete allows no operator's partition. */ -}}
{{- define "driftless.strategyByRights" -}}
{{- $granted := include "driftless.grantedStrategy" . -}}
{{- if $granted -}}{{ $granted }}
{{- else -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "driftless.name" .) -}}
{{- $partition := dig "spec" "updateStrategy" "rollingUpdate" "partition" 0 $live | toString -}}
{{- $noTrial := has $partition (list "0" (include "driftless.heldPartition" .)) -}}
{{- if and $noTrial (include "driftless.hasAdministrator" .) -}}OnDelete{{- else -}}RollingUpdate{{- end -}}
{{- end -}}
{{- end -}}
