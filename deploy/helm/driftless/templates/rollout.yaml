{{- if include "driftless.rollout" . }}
{{- $servers := include "driftless.name" . }}
{{- $name := printf "%s-rollout" $servers }}
{{- $pods := list }}
{{- range $id := untilStep 1 (int (add1 .Values.replicas)) 1 }}
{{- $pods = append $pods (printf "%s-%d" $servers $id) }}
{{- end }}
{{- $rules := list
  (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" (list $servers) "verbs" (list "get"))
  (dict "apiGroups" (list "") "resources" (list "pods") "resourceNames" $pods "verbs" (list "get" "delete"))
  (dict "apiGroups" (list "") "resources" (list "pods/eviction") "resourceNames" $pods "verbs" (list "create")) }}
{{- $labels := "" }}
{{- if eq (include "driftless.rollout" .) "RollingUpdate" }}
{{- $resources := list "statefulsets" "statefulsets/status" }}
{{- $rules = append $rules (dict "apiGroups" (list "apps") "resources" $resources "resourceNames" (list $servers) "verbs" (list "patch")) }}
{{- /* A namespace administrator lacks the permission for statefulsets/status, and so can't modify this Role, not even
its labels, but may apply the Role unchanged. If the namespace has such an administrator and the rules are unchanged,
the Role therefore keeps its old version labels. */}}
{{- $role := lookup "rbac.authorization.k8s.io/v1" "Role" .Release.Namespace $name }}
{{- if and (eq (toJson $role.rules) (toJson $rules)) (include "driftless.hasAdministrator" .) }}
{{- $own := include "driftless.labels" . | fromYaml }}
{{- $versions := pick (dig "metadata" "labels" dict $role) "app.kubernetes.io/version" "helm.sh/chart" }}
{{- $labels = merge $versions $own | toYaml }}
{{- end }}
{{- end }}
{{- include "driftless.account" (merge (dict "account" $name "rules" $rules "labels" $labels) .) }}
---
# The rollout controller replaces the servers' outdated pods, and stops a running server only while all other servers
# are healthy. The controller's pod becomes ready when the rollout is complete. The servers keep working without the
# controller.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
spec:
  replicas: 1
  progressDeadlineSeconds: 3600
  # The strategy Recreate would wait forever for a pod on a lost node. maxUnavailable must be 0, because Helm 3 waits
  # only for replicas minus maxUnavailable pods. During an upgrade, the old controller therefore runs until the new
  # controller is ready, but replaces no more servers.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels:
      app.kubernetes.io/name: driftless
      app.kubernetes.io/instance: {{ .Release.Name | quote }}
      driftless/task: rollout
  template:
    metadata:
      labels:
        {{- include "driftless.labels" . | nindent 8 }}
        app.kubernetes.io/component: operator
        driftless/task: rollout
    spec:
      {{- include "driftless.pod" (merge (dict "account" $name "token" true) .) | nindent 6 }}
      containers:
        - name: rollout
          {{- include "driftless.operator" . | nindent 10 }}
          env:
            - {name: XDG_STATE_HOME, value: /etc}
            # ROLLOUT identifies the chart's version and values. A change of it replaces the controller's pod, so that
            # the old pod's readiness is not mistaken for the end of the new rollout.
            - {name: ROLLOUT, value: {{ include "driftless.rolloutName" . | quote }}}
          args: [cluster, rollout, {{ $servers }}]
          readinessProbe:
            httpGet: {path: /, port: 7500}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 1
      volumes: {{- include "driftless.volumes" . | nindent 8 }}
{{- end }}
