{{- if eq .Values.tls.source "cert-manager" }}
# The certificate for the client port. It is also valid for client authentication, because servers forward requests to
# each other.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "driftless.name" . }}-clients
  labels: {{- include "driftless.labels" . | nindent 4 }}
spec:
  secretName: {{ include "driftless.clientSecret" . }}
  issuerRef: {{ toJson .Values.tls.issuer }}
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
  dnsNames:
    - {{ include "driftless.clients" . }}
    - "*.{{ include "driftless.peers" . }}"
    - localhost
---
# The certificate for connections between servers. Servers recognize each other by this DNS name, so no client's
# certificate may contain it.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "driftless.name" . }}-peers
  labels: {{- include "driftless.labels" . | nindent 4 }}
spec:
  secretName: {{ include "driftless.peerSecret" . }}
  issuerRef: {{ toJson .Values.tls.issuer }}
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, rotationPolicy: Always}
  dnsNames: [{{ include "driftless.peers" . }}]
{{- end }}
