# Chart values for EKS, either with the Terraform example in this directory or with your own cluster:
#
#   envsubst '$BUCKET' <deploy/aws/values.yaml | helm install driftless deploy/helm/driftless --values - --set image.repository=…,image.tag=…
storage:
  className: driftless    # the StorageClass in manifests/storage-class.yaml
  size: 20Gi
# Take a backup every hour, and keep it for 35 days. The servers need no access keys, because EKS Pod Identity gives
# them an IAM role for the bucket.
settings:
  backup-to: s3://$BUCKET/driftless
  backup-every: 1h
  backup-keep-for: 840h
