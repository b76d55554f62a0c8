# What can be chosen. values.schema.json refuses what makes no sense, and the page
# docs/operate/kubernetes.md explains the rest.

# How many servers vote. Three go on without one, five without two; an even number costs one
# more and survives no more.
replicas: 3

image:
  repository: driftless
  tag: ""                 # the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []         # such as [{name: registry}]

# Found a cluster when the chart is installed, and with the next upgrade if that has failed. Set it to
# false to install servers that a backup is restored to, and after the installation wherever no 'helm
# upgrade' is used but rendered manifests are applied again and again, as by Argo CD.
bootstrap: true

# Before an upgrade to fewer servers, have those leave the cluster that will be gone. Set it to false with
# Argo CD, which runs the job before there is anything to upgrade. That also leaves out the jobs that run
# with each rollout.
scaleDownHook: true

# A pod of the chart replaces the servers' pods in an upgrade, each only while no other server is missing. It
# needs a Role in the namespace, and an image of 0.7.0 or newer: with a tag such as v0.6.0 it is left out.
# Without it Kubernetes replaces the pods, also while another is missing.
rollout:
  enabled: true
  keep: 0                 # so many servers, from the first on, stay as they are
  # 'helm upgrade' waits at most so long for the pods, also without --wait. Keep it below Helm's --timeout.
  waitSeconds: 240
  # Of the StatefulSet: RollingUpdate, or OnDelete, which an image of 0.7 and a namespace's administrator need.
  # "" chooses by the image and the namespace: see "Kubernetes RBAC" in docs/operate/kubernetes.md.
  strategy: ""

# Settings of 'driftless serve', by the names in docs/reference/settings.md. Addresses, directories,
# certificates and membership are the chart's own.
settings:
  election-timeout: 500ms
  log-format: json
  # quota-bytes: 200MiB             # by default about 40% of resources.limits.memory
  # backup-to: s3://BUCKET/PREFIX   # or /backups, with backup.claim
  # backup-every: 1h
  # backup-keep: 48
  # backup-keep-for: 7d

tls:
  # "": plaintext, which everybody can read and write who can reach the servers.
  # secret: certificates from the secrets below, with tls.crt, tls.key and ca.crt each.
  # cert-manager: the chart orders those secrets from the issuer below.
  source: ""
  clientSecret: ""        # for clients' connections; with cert-manager by default RELEASE-clients
  peerSecret: ""          # between servers; likewise RELEASE-peers
  issuer:
    kind: Issuer
    name: ""

# Which certificate may use which keys, as in docs/operate/access.md. It needs tls.source. A change restarts no pod.
# Without the value, or with null, every client may use all keys. An empty text admits only operators.
# access: |
#   shop write shop/

storage:
  size: 10Gi
  className: ""           # the cluster's default
  # An encrypted gp3 class for EBS volumes, by the name above.
  createClass: false

backup:
  # For the backups that the servers take and verify themselves, by settings.backup-to:
  credentialsSecret: ""   # a Secret whose keys become variables: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION
  region: ""              # the bucket's; on EKS only this overrides the cluster's region
  claim: ""               # a ReadWriteMany claim, mounted at /backups
  # For any other storage, a CronJob writes /backup/driftless, and a container of yours copies it. These
  # backups are not verified, and no alert watches them. Give each copy a new name, or the backup of an
  # emptied cluster replaces the last good one.
  schedule: ""            # such as "17 * * * *"; "": no backups
  carrier: {}             # that container's image, command and env
  size: 10Gi              # room for the file

# For the accounts of the servers and of the backups' CronJob, such as {eks.amazonaws.com/role-arn: ARN}.
serviceAccount:
  annotations: {}

resources:
  requests: {cpu: 250m, memory: 512Mi, ephemeral-storage: 100Mi}
  limits: {memory: 1Gi, ephemeral-storage: 1Gi}

# Servers on the same machine fail together. 'preferred' is for clusters with too few of them.
antiAffinity: required
nodeSelector: {}
tolerations: []
priorityClassName: ""

# Who may connect, as lists of peers of a NetworkPolicy. No clients: everybody in the cluster. No
# monitoring: nobody sees metrics and profiles; Kubernetes' own probes always come through.
networkPolicy:
  enabled: true
  clients: []
  monitoring: []

# The first two need the Prometheus operator, which may read only what has certain labels, such as
# {release: kube-prometheus-stack}; the third needs Grafana's sidecar.
serviceMonitor:
  enabled: false          # needs networkPolicy.monitoring
  interval: 15s
  labels: {}
prometheusRule:
  enabled: false          # needs serviceMonitor
  labels: {}
dashboard:
  enabled: false

clusterDomain: cluster.local
