// Package explore is a model checker for the real Raft core. It visits, breadth first, every state that a small
// cluster can reach within a budget of elections, proposals and faults, and checks the safety invariants in each
// state. See internal/sim/explore/README.md for a guide.
//
//	result, err := explore.Run(ctx, &explore.Options{Nodes: 3, Elections: 2, Proposals: 1}, nil)
//
// The explorer has no separate model of Raft. Every step of a server calls [raft.Driver], with a clock, a transport and
// a storage that exist only in memory. The explorer abstracts away two things that safety must not depend on: the
// absolute values of counters, and time, of which it keeps only the order of events.
//
// A server's step depends only on its own state and its input. The explorer therefore interns server states,
// messages and link contents, represents the state of a cluster as a handful of their IDs, and memoizes steps.
//
// # Normalization
//
// Before a server's state is stored, normalize.go removes the differences that no step can observe:
//
//   - The clock and the deadlines are set to fixed values, because the explorer decides when a timer fires.
//   - The time of the last contact with the leader or a peer is reduced to "recent" or "not recent". That is enough for
//     CheckQuorum, and for leader stickiness, the rule that a server refuses votes soon after it has heard from a
//     leader. A vote request that a follower may refuse for this reason is delivered in two variants: at once, and
//     after the contact is no longer recent.
//   - The heartbeat round of a server that does not lead is set to zero, because rounds are compared only within a
//     term. The counters of ReadIndex requests are set to zero too, because the explorer performs no reads.
//   - Write numbers are counted from the last durable write, and uncommitted bytes from the first uncommitted batch,
//     because the core uses only their differences.
//   - The leader's state about a peer is cleared for unused slots and on servers that do not lead, and a candidate's
//     fields are cleared in other roles, because the core resets these fields before it uses them.
//   - The messages that the driver holds back until a write is durable are sorted by receiver, because order matters
//     only among messages to the same receiver.
//
// TestNormalizingMakesNoDifference compares random walks with and without normalization. If you add a field to the
// core that holds a point in time, a growing number or a server ID, handle the field both in the normalization and
// in the symmetry reduction, which renames servers.
package explore
