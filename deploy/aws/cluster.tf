resource "aws_eks_cluster" "driftless" {
  name     = var.name
  version  = var.kubernetes_version
  role_arn = aws_iam_role.of["cluster"].arn
  vpc_config {
    subnet_ids              = [for subnet in aws_subnet.nodes : subnet.id]
    endpoint_private_access = true
  }
  access_config {
    authentication_mode                         = "API"
    bootstrap_cluster_creator_admin_permissions = true
  }
  depends_on = [aws_iam_role_policy_attachment.of]
}

# Each zone has its own node group. An EBS volume can't leave its zone, so a lost node must be replaced in the same
# zone.
resource "aws_eks_node_group" "zone" {
  for_each        = local.zones
  cluster_name    = aws_eks_cluster.driftless.name
  version         = aws_eks_cluster.driftless.version # Otherwise the nodes would keep their first version.
  node_group_name = each.key
  node_role_arn   = aws_iam_role.of["nodes"].arn
  subnet_ids      = [aws_subnet.nodes[each.key].id]
  instance_types  = [var.instance_type]
  scaling_config {
    min_size     = 1
    desired_size = 1
    max_size     = 2
  }
  depends_on = [aws_iam_role_policy_attachment.of, aws_route_table_association.nodes]
}

locals {
  addons = {
    # Without enableNetworkPolicy, EKS ignores the chart's NetworkPolicies.
    vpc-cni                = jsonencode({ enableNetworkPolicy = "true" })
    kube-proxy             = null
    coredns                = null
    eks-pod-identity-agent = null
    aws-ebs-csi-driver     = null
  }
}

resource "aws_eks_addon" "this" {
  for_each                    = local.addons
  cluster_name                = aws_eks_cluster.driftless.name
  addon_name                  = each.key
  configuration_values        = each.value
  resolve_conflicts_on_create = "OVERWRITE" # EKS preinstalls vpc-cni, kube-proxy and coredns.
  depends_on                  = [aws_eks_node_group.zone, aws_eks_pod_identity_association.this]
}

# EKS Pod Identity gives IAM roles to the service accounts of the EBS driver and of the Driftless servers.
resource "aws_eks_pod_identity_association" "this" {
  for_each = {
    volumes = { namespace = "kube-system", account = "ebs-csi-controller-sa" }
    backups = { namespace = var.namespace, account = "driftless" }
  }
  cluster_name    = aws_eks_cluster.driftless.name
  namespace       = each.value.namespace
  service_account = each.value.account
  role_arn        = aws_iam_role.of[each.key].arn
}

# Give an IAM role to driftless-backup, the service account of the CronJob that the chart value backup.schedule creates.
resource "aws_eks_pod_identity_association" "carrier" {
  cluster_name    = aws_eks_cluster.driftless.name
  namespace       = var.namespace
  service_account = "driftless-backup"
  role_arn        = aws_iam_role.of["carrier"].arn
}
