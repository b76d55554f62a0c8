# The nodes run in one private subnet per zone. Each zone has its own NAT gateway, so that an outage of one zone does
# not cut off the other zones.
data "aws_availability_zones" "available" {
  state = "available"
  filter {
    name   = "opt-in-status"
    values = ["opt-in-not-required"] # This excludes AWS Local Zones.
  }
}

locals {
  zones = { for number, zone in slice(data.aws_availability_zones.available.names, 0, 3) : zone => number }
}

resource "aws_vpc" "driftless" {
  cidr_block           = "10.0.0.0/16"
  enable_dns_hostnames = true
  tags                 = { Name = var.name }
}

resource "aws_subnet" "nodes" {
  for_each          = local.zones
  vpc_id            = aws_vpc.driftless.id
  availability_zone = each.key
  cidr_block        = cidrsubnet(aws_vpc.driftless.cidr_block, 4, each.value)
  tags              = { Name = "${var.name}-nodes-${each.key}", "kubernetes.io/role/internal-elb" = "1" }
}

resource "aws_subnet" "public" {
  for_each          = local.zones
  vpc_id            = aws_vpc.driftless.id
  availability_zone = each.key
  cidr_block        = cidrsubnet(aws_vpc.driftless.cidr_block, 8, 240 + each.value)
  tags              = { Name = "${var.name}-public-${each.key}", "kubernetes.io/role/elb" = "1" }
}

resource "aws_internet_gateway" "driftless" {
  vpc_id = aws_vpc.driftless.id
}

resource "aws_eip" "out" {
  for_each = local.zones
  domain   = "vpc"
}

resource "aws_nat_gateway" "out" {
  for_each      = local.zones
  allocation_id = aws_eip.out[each.key].id
  subnet_id     = aws_subnet.public[each.key].id
  depends_on    = [aws_internet_gateway.driftless]
}

resource "aws_route_table" "public" {
  vpc_id = aws_vpc.driftless.id
  route {
    cidr_block = "0.0.0.0/0"
    gateway_id = aws_internet_gateway.driftless.id
  }
}

resource "aws_route_table_association" "public" {
  for_each       = local.zones
  subnet_id      = aws_subnet.public[each.key].id
  route_table_id = aws_route_table.public.id
}

resource "aws_route_table" "nodes" {
  for_each = local.zones
  vpc_id   = aws_vpc.driftless.id
  route {
    cidr_block     = "0.0.0.0/0"
    nat_gateway_id = aws_nat_gateway.out[each.key].id
  }
}

resource "aws_route_table_association" "nodes" {
  for_each       = local.zones
  subnet_id      = aws_subnet.nodes[each.key].id
  route_table_id = aws_route_table.nodes[each.key].id
}

# This endpoint keeps the traffic to S3 off the NAT gateways, which charge for each byte.
resource "aws_vpc_endpoint" "s3" {
  vpc_id          = aws_vpc.driftless.id
  service_name    = "com.amazonaws.${var.region}.s3"
  route_table_ids = [for table in aws_route_table.nodes : table.id]
}
