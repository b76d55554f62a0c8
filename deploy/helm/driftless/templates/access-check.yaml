{{- if and (include "driftless.hasRules" .) (include "driftless.hooks" .) }}
{{- $name := printf "%s-access-check" (include "driftless.name" .) }}
{{- $hook := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
  annotations: {{ toJson (merge (dict "helm.sh/hook-weight" "-2") $hook) }}
data:
  access.txt: {{ quote .Values.access }}
---
# This job validates the access rules before an upgrade changes anything, because a server can't start with invalid
# rules. The validation needs certificates, so the job generates temporary certificates: the real certificates may not
# have been issued yet.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
  annotations: {{ toJson (merge (dict "helm.sh/hook-weight" "-1") $hook) }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- include "driftless.labels" . | nindent 8 }}
        app.kubernetes.io/component: operator
    spec:
      {{- include "driftless.pod" . | nindent 6 }}
      restartPolicy: Never
      initContainers:
        - name: certificates
          {{- include "driftless.container" . | nindent 10 }}
          {{- include "driftless.smallResources" . | nindent 10 }}
          args: [certificates, --dir=/scratch/issued, --server=localhost]
          volumeMounts:
            - {name: scratch, mountPath: /scratch}
      containers:
        - name: check
          {{- include "driftless.container" . | nindent 10 }}
          {{- include "driftless.smallResources" . | nindent 10 }}
          {{- $own := "/scratch/issued/servers/localhost" }}
          args: [config, check, /dev/null, --access=/access/access.txt, --directory=/scratch/data,
            --operators=driftless-server, --ca={{ $own }}/ca.pem, --certificate={{ $own }}/server.pem,
            --peer-ca={{ $own }}/peer-ca.pem, --peer-certificate={{ $own }}/peer.pem]
          volumeMounts:
            - {name: scratch, mountPath: /scratch, readOnly: true}
            - {name: access, mountPath: /access, readOnly: true}
      volumes:
        - {name: scratch, emptyDir: {}}
        - {name: access, configMap: {name: {{ $name }}}}
{{- end }}
