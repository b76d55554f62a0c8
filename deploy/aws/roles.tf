# The IAM roles, each with the AWS service that assumes it and its managed policies. Pods assume their roles through EKS
# Pod Identity.
locals {
  roles = {
    cluster   = { service = "eks", policies = ["AmazonEKSClusterPolicy"] }
    nodes     = { service = "ec2", policies = ["AmazonEKSWorkerNodePolicy", "AmazonEKS_CNI_Policy", "AmazonEC2ContainerRegistryPullOnly"] }
    volumes   = { service = "pods.eks", policies = ["AmazonEBSCSIDriverPolicyV2"] }
    snapshots = { service = "dlm", policies = ["service-role/AWSDataLifecycleManagerServiceRole"] }
    backups   = { service = "pods.eks", policies = [] }
    carrier   = { service = "pods.eks", policies = [] }
  }
  attached = merge([for role, is in local.roles : { for policy in is.policies : "${role} ${policy}" => { role = role, policy = policy } }]...)
}

resource "aws_iam_role" "of" {
  for_each = local.roles
  name     = "${var.name}-${each.key}"
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Action    = each.value.service == "pods.eks" ? ["sts:AssumeRole", "sts:TagSession"] : ["sts:AssumeRole"]
      Principal = { Service = "${each.value.service}.amazonaws.com" }
    }]
  })
}

resource "aws_iam_role_policy_attachment" "of" {
  for_each   = local.attached
  role       = aws_iam_role.of[each.value.role].name
  policy_arn = "arn:aws:iam::aws:policy/${each.value.policy}"
}

# The managed policies don't cover the KMS key in data.tf, so this policy lets the roles for volumes and snapshots use
# that key.
resource "aws_iam_role_policy" "key" {
  for_each = toset(["volumes", "snapshots"])
  role     = aws_iam_role.of[each.key].name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      { Effect = "Allow", Resource = aws_kms_key.data.arn, Action = ["kms:Decrypt", "kms:DescribeKey", "kms:Encrypt", "kms:GenerateDataKey*", "kms:ReEncrypt*"] },
      {
        Effect    = "Allow", Resource = aws_kms_key.data.arn, Action = ["kms:CreateGrant"]
        Condition = { Bool = { "kms:GrantIsForAWSResource" = "true" } }
      },
    ]
  })
}

moved {
  from = aws_iam_role_policy.volumes
  to   = aws_iam_role_policy.key["volumes"]
}

# The servers write backups, read each backup back to verify it, and delete old backups. They can't delete earlier
# object versions, so a deleted backup stays recoverable for a week.
resource "aws_iam_role_policy" "backups" {
  role = aws_iam_role.of["backups"].name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      { Effect = "Allow", Resource = aws_s3_bucket.backups.arn, Action = ["s3:GetBucketLocation", "s3:ListBucket", "s3:ListBucketMultipartUploads"] },
      { Effect = "Allow", Resource = "${aws_s3_bucket.backups.arn}/*", Action = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload"] },
      { Effect = "Allow", Resource = aws_kms_key.data.arn, Action = ["kms:Decrypt", "kms:GenerateDataKey"] },
    ]
  })
}

# This policy is for the CronJob that the chart value backup.schedule creates. That job can upload backups, but can
# neither read nor delete them.
resource "aws_iam_role_policy" "carrier" {
  role = aws_iam_role.of["carrier"].name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      { Effect = "Allow", Resource = "${aws_s3_bucket.backups.arn}/*", Action = ["s3:PutObject", "s3:AbortMultipartUpload"] },
      { Effect = "Allow", Resource = aws_kms_key.data.arn, Action = ["kms:Decrypt", "kms:GenerateDataKey"] },
    ]
  })
}
