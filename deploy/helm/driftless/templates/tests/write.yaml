# 'helm test' writes, reads and deletes a key. The key contains the pod's UID, so that it can't collide with an
# application's key.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "driftless.name" . }}-test
  labels:
    {{- include "driftless.labels" . | nindent 4 }}
    app.kubernetes.io/component: operator
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  {{- include "driftless.pod" . | nindent 2 }}
  restartPolicy: Never
  initContainers:
    - name: put
      {{- include "driftless.operator" . | nindent 6 }}
      env: [{name: XDG_STATE_HOME, value: /etc}, {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}]
      args: [kv, put, helm-test-$(POD_UID), works]
    - name: get
      {{- include "driftless.operator" . | nindent 6 }}
      env: [{name: XDG_STATE_HOME, value: /etc}, {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}]
      args: [kv, get, helm-test-$(POD_UID)]
  containers:
    - name: del
      {{- include "driftless.operator" . | nindent 6 }}
      env: [{name: XDG_STATE_HOME, value: /etc}, {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}]
      args: [kv, del, helm-test-$(POD_UID)]
  volumes: {{- include "driftless.volumes" . | nindent 4 }}
