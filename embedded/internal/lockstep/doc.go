// Package lockstep runs the conformance suite deterministically on embedded servers. The servers are passive: a
// [Cluster] supplies their time and events and delivers their frames, so a seed determines the whole run. A [Server]
// is either a node on the host or a [Board] that is connected through a serial line.
package lockstep
