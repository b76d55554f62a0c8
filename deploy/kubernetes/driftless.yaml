# Rendered from the Helm chart by deploy/check/run --update, for those who don't use Helm:
#   kubectl apply --filename deploy/kubernetes/driftless.yaml
---
# Source: driftless/templates/protection.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: driftless
  labels:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/version: "v0.14.0-dev"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: driftless
      app.kubernetes.io/instance: driftless
      app.kubernetes.io/component: server
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: peers}]
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: driftless
              app.kubernetes.io/instance: driftless
              app.kubernetes.io/component: server
    - ports: [{port: clients}]
---
# Source: driftless/templates/protection.yaml
# Nobody connects to the pods of jobs.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: driftless-operators
  labels:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/version: "v0.14.0-dev"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: driftless
      app.kubernetes.io/instance: driftless
      app.kubernetes.io/component: operator
  policyTypes: [Ingress]

---
# Source: driftless/templates/protection.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: driftless
  labels:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/version: "v0.14.0-dev"
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: driftless
      app.kubernetes.io/instance: driftless
      app.kubernetes.io/component: server
---
# Source: driftless/templates/protection.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: driftless
  labels:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/version: "v0.14.0-dev"
automountServiceAccountToken: false
---
# Source: driftless/templates/rollout.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: driftless-rollout
  labels:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/version: "v0.14.0-dev"
automountServiceAccountToken: false
---
# Source: driftless/templates/settings.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: driftless
  labels:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/version: "v0.14.0-dev"
data:
  # What all servers are told. What differs between them stands in the StatefulSet.
  driftless.yaml: |
    directory: /data
    address: ":7400"
    peer-address: ":7300"
    admin-address: ":7500"
    join: driftless.default.svc.cluster.local:7400
    wait: true
    peers:
      1: driftless-1.driftless-peers.default.svc.cluster.local:7300
      2: driftless-2.driftless-peers.default.svc.cluster.local:7300
      3: driftless-3.driftless-peers.default.svc.cluster.local:7300
    plaintext: true
    election-timeout: "500ms"
    log-format: "json"
  # Which cluster commands are for that are typed in a pod.
  context: cluster
  cluster.json: |
    {"servers":["driftless-1.driftless-peers.default.svc.cluster.local:7400","driftless-2.driftless-peers.default.svc.cluster.local:7400","driftless-3.driftless-peers.default.svc.cluster.local:7400"]}

---
# Source: driftless/templates/rollout.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: driftless-rollout
  labels:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/version: "v0.14.0-dev"
rules:
  - apiGroups:
    - apps
    resourceNames:
    - driftless
    resources:
    - statefulsets
    verbs:
    - get
  - apiGroups:
    - ""
    resourceNames:
    - driftless-1
    - driftless-2
    - driftless-3
    resources:
    - pods
    verbs:
    - get
    - delete
  - apiGroups:
    - ""
    resourceNames:
    - driftless-1
    - driftless-2
    - driftless-3
    resources:
    - pods/eviction
    verbs:
    - create
  - apiGroups:
    - apps
    resourceNames:
    - driftless
    resources:
    - statefulsets
    - statefulsets/status
    verbs:
    - patch
---
# Source: driftless/templates/rollout.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: driftless-rollout
  labels:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/version: "v0.14.0-dev"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: driftless-rollout}
subjects: [{kind: ServiceAccount, name: driftless-rollout}]
---
# Source: driftless/templates/services.yaml
# For clients: the servers that have a leader and are caught up.
apiVersion: v1
kind: Service
metadata:
  name: driftless
  labels:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/version: "v0.14.0-dev"
spec:
  selector:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/component: server
  ports:
    - {name: clients, port: 7400, targetPort: clients}
---
# Source: driftless/templates/services.yaml
# For the servers, who must find each other before there is a leader, and for monitoring.
apiVersion: v1
kind: Service
metadata:
  name: driftless-peers
  labels:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/version: "v0.14.0-dev"
    app.kubernetes.io/component: server
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/component: server
  ports:
    - {name: clients, port: 7400, targetPort: clients}
    - {name: peers, port: 7300, targetPort: peers}
    - {name: admin, port: 7500, targetPort: admin}

---
# Source: driftless/templates/rollout.yaml
# Replaces the servers' outdated pods, each only while no other server is missing. It is ready when all are
# up to date and ready. The servers don't depend on it.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: driftless-rollout
  labels:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/version: "v0.14.0-dev"
spec:
  replicas: 1
  progressDeadlineSeconds: 3600
  # Recreate would wait for ever for a pod on a lost node. Helm 3 waits for replicas minus maxUnavailable pods, so
  # that must be 0. The old pod then runs until the new one is ready, but replaces nothing.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels:
      app.kubernetes.io/name: driftless
      app.kubernetes.io/instance: driftless
      driftless/task: rollout
  template:
    metadata:
      labels:
        app.kubernetes.io/name: driftless
        app.kubernetes.io/instance: driftless
        app.kubernetes.io/version: "v0.14.0-dev"
        app.kubernetes.io/component: operator
        driftless/task: rollout
    spec:
      serviceAccountName: driftless-rollout
      automountServiceAccountToken: true
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: rollout
          image: "driftless:v0.14.0-dev"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 50m, memory: 32Mi, ephemeral-storage: 1Mi}
            limits: {memory: 128Mi, ephemeral-storage: 16Mi}
          volumeMounts:
            - {name: settings, mountPath: /etc/driftless, readOnly: true}
          env:
            - {name: XDG_STATE_HOME, value: /etc}
            # A new pod for each change, so that the readiness of before is not taken for the end of the rollout.
            - {name: ROLLOUT, value: "ad51c075c0336df3-0.14.0-dev"}
          args: [cluster, rollout, driftless]
          readinessProbe:
            httpGet: {path: /, port: 7500}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 1
      volumes:
        - name: settings
          configMap:
            name: driftless
            items:
              - {key: driftless.yaml, path: driftless.yaml}
              - {key: context, path: context}
              - {key: cluster.json, path: contexts/cluster.json}

---
# Source: driftless/templates/servers.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: driftless
  labels:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/version: "v0.14.0-dev"
  annotations:
    driftless/rollout: "ad51c075c0336df3-0.14.0-dev"
    driftless/keep-first: "0"
    # The program of 0.7 would evict the same pod again and again. It expects a number here, so it logs this and waits.
    driftless/keep: see the log of the newest rollout pod; if that is of 0.7, too, set rollout.strategy=OnDelete
spec:
  replicas: 3
  serviceName: driftless-peers
  # A server's id is its pod's number, and ids begin at 1.
  ordinals: {start: 1}
  # No server is ready without a majority, so they must start together.
  podManagementPolicy: Parallel
  # If Kubernetes replaces the pods itself, clients get time to return to a server before the next one stops.
  minReadySeconds: 6
  # Kubernetes' own update would delete a pod while another is missing: the Deployment beside this replaces them.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1000}}
  selector:
    matchLabels:
      app.kubernetes.io/name: driftless
      app.kubernetes.io/instance: driftless
      app.kubernetes.io/component: server
  # Kubernetes deletes no volumes: 'kubectl scale --replicas 0' keeps the data.
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          app.kubernetes.io/name: driftless
          app.kubernetes.io/instance: driftless
          app.kubernetes.io/component: server
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: driftless
        app.kubernetes.io/instance: driftless
        app.kubernetes.io/component: server
      annotations:
        kubectl.kubernetes.io/default-container: driftless
        checksum/settings: 0d169443b6c000074ddc74964def0331e8ea6110981f5759d940b71d96836c94
    spec:
      serviceAccountName: driftless
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # On SIGTERM a leader hands over, for up to 5 seconds, and clients get their last answers.
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: driftless
                  app.kubernetes.io/instance: driftless
                  app.kubernetes.io/component: server
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: driftless
              app.kubernetes.io/instance: driftless
              app.kubernetes.io/component: server
      containers:
        - name: driftless
          image: "driftless:v0.14.0-dev"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          args: [serve, --config=/etc/driftless/driftless.yaml]
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: DRIFTLESS_ID
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
            - name: DRIFTLESS_ADVERTISE
              value: $(POD).driftless-peers.default.svc.cluster.local:7400
            - name: DRIFTLESS_PEER_ADVERTISE
              value: $(POD).driftless-peers.default.svc.cluster.local:7300
            - {name: XDG_STATE_HOME, value: /etc}
            # The garbage collector keeps to 95 % of the limit: as many megabytes as that has mebibytes.
            - name: MEMORY
              valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}
            - {name: GOMEMLIMIT, value: $(MEMORY)000000}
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
          resources:
            limits:
              ephemeral-storage: 1Gi
              memory: 1Gi
            requests:
              cpu: 250m
              ephemeral-storage: 100Mi
              memory: 512Mi
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: settings, mountPath: /etc/driftless, readOnly: true}
      volumes:
        - name: settings
          configMap:
            name: driftless
            items:
              - {key: driftless.yaml, path: driftless.yaml}
              - {key: context, path: context}
              - {key: cluster.json, path: contexts/cluster.json}

---
# Source: driftless/templates/bootstrap.yaml
# Founds the cluster: the one act by which it comes to be. Its pod may be started again, and
# the job created again: it keeps a cluster that exists.
# What a job does can't be changed. So an upgrade puts another one in the place of one that has not
# succeeded, to go on with the same founding. After one that has there is no other.
apiVersion: batch/v1
kind: Job
metadata:
  name: driftless-bootstrap
  labels:
    app.kubernetes.io/name: driftless
    app.kubernetes.io/instance: driftless
    app.kubernetes.io/version: "v0.14.0-dev"
spec:
  backoffLimit: 10
  template:
    metadata:
      labels:
        app.kubernetes.io/name: driftless
        app.kubernetes.io/instance: driftless
        app.kubernetes.io/version: "v0.14.0-dev"
        app.kubernetes.io/component: operator
    spec:
      serviceAccountName: driftless
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      restartPolicy: OnFailure
      containers:
        - name: bootstrap
          image: "driftless:v0.14.0-dev"
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 50m, memory: 32Mi, ephemeral-storage: 1Mi}
            limits: {memory: 128Mi, ephemeral-storage: 16Mi}
          volumeMounts:
            - {name: settings, mountPath: /etc/driftless, readOnly: true}
          env:
            - name: JOB
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['batch.kubernetes.io/controller-uid']"}}
            - {name: XDG_STATE_HOME, value: /etc}
          args:
            - cluster
            - bootstrap
            - --once=$(JOB)
            - --timeout=10m
            - 1=driftless-1.driftless-peers.default.svc.cluster.local:7400
            - 2=driftless-2.driftless-peers.default.svc.cluster.local:7400
            - 3=driftless-3.driftless-peers.default.svc.cluster.local:7400
      volumes:
        - name: settings
          configMap:
            name: driftless
            items:
              - {key: driftless.yaml, path: driftless.yaml}
              - {key: context, path: context}
              - {key: cluster.json, path: contexts/cluster.json}
