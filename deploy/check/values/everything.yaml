# These values turn on many of the chart's optional features at once.
replicas: 5
image: {repository: registry.example/driftless, tag: v1, pullSecrets: [{name: registry}]}
settings: {election-timeout: 1s, lease-reads: true, log-level: debug, segment-bytes: 4MiB, quota-bytes: 200000000,
  backup-to: /backups, backup-every: 30m, backup-keep: 48, backup-keep-for: 7d, journal-bytes: 1.5GiB, snapshot-rate: 10MB,
  origins: ["https://a.example", "https://b.example"]}
rollout: {keep: 2}
tls: {source: cert-manager, issuer: {kind: ClusterIssuer, name: ours}}
access: |
  shop  write shop/
  proxy read  ""
storage: {size: 20GiB, className: driftless, createClass: true}
serviceAccount: {annotations: {eks.amazonaws.com/role-arn: "arn:aws:iam::123456789012:role/backups"}}
backup: {region: eu-west-1, credentialsSecret: s3, claim: backups,
  schedule: "@daily", carrier: {image: "registry.example/carrier:1", command: [carry, /backup/driftless]}}
antiAffinity: preferred
nodeSelector: {disk: fast}
tolerations: [{key: only, operator: Equal, value: driftless}]
priorityClassName: high
networkPolicy:
  clients: [{podSelector: {matchLabels: {uses: driftless}}}]
  monitoring: [{namespaceSelector: {matchLabels: {name: monitoring}}}]
serviceMonitor: {enabled: true, labels: {release: kube-prometheus-stack}}
prometheusRule: {enabled: true, labels: {release: kube-prometheus-stack}}
dashboard: {enabled: true}
