// Package members serves the operators' requests that create a cluster, change its members, move its leadership and
// end an upgrade. With a list of members it creates or joins the cluster by itself.
package members
