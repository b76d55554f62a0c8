{{- $strategy := include "driftless.rollout" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "driftless.name" . }}
  labels: {{- include "driftless.labels" . | nindent 4 }}
  annotations:
    {{- with include "driftless.oldImage" . }}
    driftless/old-image: {{ quote . }}
    {{- end }}
    driftless/rollout: {{ include "driftless.rolloutName" . | quote }}
    {{- if eq $strategy "OnDelete" }}
    driftless/keep: {{ (.Values.rollout).keep | default 0 | quote }}
    {{- else if $strategy }}
    driftless/keep-first: {{ (.Values.rollout).keep | default 0 | quote }}
    # The program of 0.7 would evict the same pod again and again. It expects a number here, so it logs this and waits.
    driftless/keep: see the log of the newest rollout pod; if that is of 0.7, too, set rollout.strategy=OnDelete
    {{- end }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "driftless.name" . }}-peers
  # A server's id is its pod's number, and ids begin at 1.
  ordinals: {start: 1}
  # No server is ready without a majority, so they must start together.
  podManagementPolicy: Parallel
  # If Kubernetes replaces the pods itself, clients get time to return to a server before the next one stops.
  minReadySeconds: 6
  {{- if $strategy }}
  # Kubernetes' own update would delete a pod while another is missing: the Deployment beside this replaces them.
  {{- if eq $strategy "OnDelete" }}
  # The null removes the default of a StatefulSet that was created without a strategy.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  {{- else }}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: {{ include "driftless.heldPartition" . }}}}
  {{- end }}
  {{- end }}
  selector:
    matchLabels: {{- include "driftless.selector" . | nindent 6 }}
  # Kubernetes deletes no volumes: 'kubectl scale --replicas 0' keeps the data.
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels: {{- include "driftless.selector" . | nindent 10 }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: {storage: {{ trimSuffix "B" .Values.storage.size }}}
  template:
    metadata:
      labels: {{- include "driftless.selector" . | nindent 8 }}
      annotations:
        kubectl.kubernetes.io/default-container: driftless
        checksum/settings: {{ dict "settings" .Values.settings "tls" .Values.tls "domain" .Values.clusterDomain | toJson | sha256sum }}
    spec:
      {{- include "driftless.pod" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      # On SIGTERM a leader hands over, for up to 5 seconds, and clients get their last answers.
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "driftless.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "driftless.selector" . | nindent 20 }}
          {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "driftless.selector" . | nindent 14 }}
      containers:
        - name: driftless
          {{- include "driftless.container" . | nindent 10 }}
          args: [serve, --config=/etc/driftless/driftless.yaml]
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: DRIFTLESS_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: DRIFTLESS_ADVERTISE
              value: $(POD).{{ include "driftless.peers" . }}:7400
            - name: DRIFTLESS_PEER_ADVERTISE
              value: $(POD).{{ include "driftless.peers" . }}:7300
            - {name: XDG_STATE_HOME, value: /etc}
            # The garbage collector keeps to 95 % of the limit: as many megabytes as that has mebibytes.
            - name: MEMORY
              valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}
            - {name: GOMEMLIMIT, value: $(MEMORY)000000}
            {{- with .Values.backup.region }}
            # EKS adds its own region here unless there is one, and that would override a Secret's.
            - {name: AWS_REGION, value: {{ quote . }}}
            {{- end }}
          {{- with .Values.backup.credentialsSecret }}
          envFrom: [{secretRef: {name: {{ quote . }}}}]
          {{- end }}
          # Until all nodes have heard that this pod goes, the Service sends clients here.
          lifecycle: {preStop: {sleep: {seconds: 3}}}
          ports:
            - {name: clients, containerPort: 7400}
            - {name: peers, containerPort: 7300}
            - {name: admin, containerPort: 7500}
          # To read a long log may take a while.
          startupProbe:
            httpGet: {path: /startupz, port: admin}
            periodSeconds: 1
            failureThreshold: 600
          livenessProbe:
            httpGet: {path: /livez, port: admin}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 3
          readinessProbe:
            httpGet: {path: /readyz, port: admin}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 2
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: settings, mountPath: /etc/driftless, readOnly: true}
            {{- if .Values.tls.source }}
            - {name: clients, mountPath: /certificates/clients, readOnly: true}
            - {name: peers, mountPath: /certificates/peers, readOnly: true}
            {{- end }}
            {{- if include "driftless.hasRules" . }}
            # The kubelet updates the file only if its whole folder is mounted.
            - {name: access, mountPath: /access, readOnly: true}
            {{- end }}
            {{- if .Values.backup.claim }}
            - {name: backups, mountPath: /backups}
            {{- end }}
      volumes:
        {{- include "driftless.volumes" . | nindent 8 }}
        {{- if include "driftless.hasRules" . }}
        - name: access
          configMap: {name: {{ include "driftless.name" . }}-access}
        {{- end }}
        {{- with .Values.backup.claim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote . }}}
        {{- end }}
        {{- if .Values.tls.source }}
        - name: peers
          secret: {secretName: {{ include "driftless.peerSecret" . }}, defaultMode: 0440}
        {{- end }}
