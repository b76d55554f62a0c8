# Creates an EKS cluster for Driftless across three availability zones, with encrypted volumes, daily volume snapshots
# and an S3 bucket for backups. deploy/aws/README.md has the steps and the costs.
terraform {
  required_version = ">= 1.9"
  required_providers {
    aws = {
      source  = "hashicorp/aws"
      version = "~> 5.100"
    }
  }
}

provider "aws" {
  region = var.region
  default_tags {
    tags = { Project = var.name }
  }
}

variable "region" {
  description = "An AWS region with at least three availability zones."
  type        = string
  default     = "eu-central-1"
}

variable "name" {
  description = "The name of the Kubernetes cluster, which is also the prefix of all other names."
  type        = string
  default     = "driftless"
}

variable "namespace" {
  description = "The Kubernetes namespace in which Driftless is installed."
  type        = string
  default     = "default"
}

variable "instance_type" {
  description = "The EC2 instance type of the nodes. Avoid burstable types (t3, t4g), because servers miss heartbeats when the CPU credits run out."
  type        = string
  default     = "m7i-flex.large"
}

# The version has no fixed default. A fixed version would eventually fall into extended support, which costs extra, and
# raising the default would upgrade existing clusters.
variable "kubernetes_version" {
  description = "The version of Kubernetes, 1.32 or newer. By default, EKS chooses the version of a new cluster, and an existing cluster keeps its version."
  type        = string
  default     = null
}

output "connect" {
  description = "The command that makes kubectl and helm use this cluster."
  value       = "aws eks update-kubeconfig --region ${var.region} --name ${aws_eks_cluster.driftless.name}"
}

output "key" {
  description = "The key that encrypts volumes and backups: KEY in manifests/storage-class.yaml."
  value       = aws_kms_key.data.arn
}

output "bucket" {
  description = "The bucket for backups: BUCKET in values.yaml."
  value       = aws_s3_bucket.backups.id
}
