# The Service for clients. It routes only to ready servers, which know a leader and have caught up.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "driftless.name" . }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
spec:
  selector: {{- include "driftless.selector" . | nindent 4 }}
  ports:
    - {name: clients, port: 7400, targetPort: clients}
---
# The headless Service gives each server a DNS name, and is also used for monitoring. It includes pods that are not
# ready, because the servers must find each other before they can elect a leader.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "driftless.name" . }}-peers
  labels:
    {{- include "driftless.labels" . | nindent 4 }}
    app.kubernetes.io/component: server
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "driftless.selector" . | nindent 4 }}
  ports:
    - {name: clients, port: 7400, targetPort: clients}
    - {name: peers, port: 7300, targetPort: peers}
    - {name: admin, port: 7500, targetPort: admin}
