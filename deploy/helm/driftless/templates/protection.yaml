apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "driftless.name" . }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
  {{- with (.Values.serviceAccount).annotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "driftless.name" . }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "driftless.selector" . | nindent 6 }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "driftless.name" . }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "driftless.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: peers}]
      from:
        - podSelector:
            matchLabels: {{- include "driftless.selector" . | nindent 14 }}
    - ports: [{port: clients}]
      {{- with .Values.networkPolicy.clients }}
      from:
        {{- toYaml . | nindent 8 }}
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: driftless
              app.kubernetes.io/instance: {{ $.Release.Name | quote }}
      {{- end }}
    {{- with .Values.networkPolicy.monitoring }}
    - ports: [{port: admin}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
---
# Deny all incoming connections to the pods of the chart's jobs and of the rollout controller.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "driftless.name" . }}-operators
  labels: {{- include "driftless.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: driftless
      app.kubernetes.io/instance: {{ .Release.Name | quote }}
      app.kubernetes.io/component: operator
  policyTypes: [Ingress]
{{- end }}
