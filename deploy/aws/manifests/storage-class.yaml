# A StorageClass for EBS volumes that are encrypted with a KMS key. Replace the variable in kmsKeyId with Terraform's
# output "key". The snapshot policy in data.tf selects the volumes by their tag.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: driftless
provisioner: ebs.csi.aws.com
parameters:
  type: gp3
  encrypted: "true"
  kmsKeyId: $KEY
  tagSpecification_1: driftless-snapshots=daily
volumeBindingMode: WaitForFirstConsumer # Create each volume in the zone where its pod is scheduled.
allowVolumeExpansion: true
reclaimPolicy: Retain
