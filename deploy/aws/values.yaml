# For the chart on EKS, the example's or your own:
#
#   envsubst '$BUCKET' <deploy/aws/values.yaml | helm install driftless deploy/helm/driftless --values - --set image.repository=…,image.tag=…
storage:
  className: driftless    # of manifests/storage-class.yaml
  size: 20Gi
# The servers have their role for the bucket BUCKET by EKS Pod Identity.
settings:
  backup-to: s3://$BUCKET/driftless
  backup-every: 1h
  backup-keep-for: 840h
