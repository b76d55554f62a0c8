# A Kubernetes cluster on AWS for Driftless: three zones, encrypted volumes, their snapshots, and
# a bucket for backups. docs/operate/aws.md is the guide, with what it costs.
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
  description = "The name of the Kubernetes cluster, and the beginning of all other names."
  type        = string
  default     = "driftless"
}

variable "namespace" {
  description = "The Kubernetes namespace in which Driftless is installed."
  type        = string
  default     = "default"
}

variable "instance_type" {
  description = "What the nodes are. Not a burstable one (t3, t4g): out of credits it misses heartbeats."
  type        = string
  default     = "m7i-flex.large"
}

# A fixed default would age into extended support, which costs extra, and raising it would upgrade existing clusters.
variable "kubernetes_version" {
  description = "The version of Kubernetes, 1.32 or newer. Without it, EKS chooses for a new cluster, and an existing one keeps its own."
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
