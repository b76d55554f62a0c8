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
# No server could start with a mistake in the rules, so the program reads them before an upgrade changes anything.
# Its check needs certificates. It gets some of its own, since the real ones may not be issued yet.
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
