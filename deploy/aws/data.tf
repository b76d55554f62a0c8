# One KMS key encrypts both the volumes and the backups.
resource "aws_kms_key" "data" {
  description         = "${var.name}: volumes and backups"
  enable_key_rotation = true
}

resource "aws_kms_alias" "data" {
  name          = "alias/${var.name}"
  target_key_id = aws_kms_key.data.id
}

# Take daily snapshots of the volumes, which Kubernetes creates with the tag from manifests/storage-class.yaml. A
# snapshot is only a last resort for extracting data, so never start a server from a snapshot. See deploy/aws/README.md.
resource "aws_dlm_lifecycle_policy" "snapshots" {
  description        = "${var.name} volumes every day for a week"
  execution_role_arn = aws_iam_role.of["snapshots"].arn
  policy_details {
    resource_types = ["VOLUME"]
    target_tags    = { driftless-snapshots = "daily" }
    schedule {
      name      = "daily"
      copy_tags = true
      create_rule {
        interval = 24
        times    = ["03:00"]
      }
      retain_rule {
        count = 7
      }
    }
  }
}

resource "aws_s3_bucket" "backups" {
  # Terraform must destroy the bucket before the key. If the bucket still holds backups, the destroy then fails while
  # those backups can still be decrypted.
  depends_on = [aws_kms_key.data]

  bucket_prefix = "${var.name}-backups-"
}

resource "aws_s3_bucket_public_access_block" "backups" {
  bucket                  = aws_s3_bucket.backups.id
  block_public_acls       = true
  block_public_policy     = true
  ignore_public_acls      = true
  restrict_public_buckets = true
}

resource "aws_s3_bucket_versioning" "backups" {
  bucket = aws_s3_bucket.backups.id
  versioning_configuration {
    status = "Enabled"
  }
}

resource "aws_s3_bucket_server_side_encryption_configuration" "backups" {
  bucket = aws_s3_bucket.backups.id
  rule {
    bucket_key_enabled = true
    apply_server_side_encryption_by_default {
      sse_algorithm     = "aws:kms"
      kms_master_key_id = aws_kms_key.data.arn
    }
  }
}

resource "aws_s3_bucket_lifecycle_configuration" "backups" {
  bucket = aws_s3_bucket.backups.id
  rule {
    id     = "deleted backups stay for a week"
    status = "Enabled"
    filter {}
    expiration {
      expired_object_delete_marker = true
    }
    noncurrent_version_expiration {
      noncurrent_days = 7
    }
    abort_incomplete_multipart_upload {
      days_after_initiation = 1
    }
  }
  depends_on = [aws_s3_bucket_versioning.backups]
}
