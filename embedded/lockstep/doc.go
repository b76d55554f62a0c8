// Package lockstep runs the contract's scenarios on passive servers. A
// [Cluster] supplies their time and events and carries their frames, so a seed
// determines the run. A [Server] is a node on the host, or a [Board] behind a
// serial line.
//
// The project's own: programs that use this package keep working, but build nothing new on it.
package lockstep
