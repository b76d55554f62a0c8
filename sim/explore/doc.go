// Package explore is a model checker for the real Raft core. It visits, breadth first, every state that a small
// cluster can reach within a budget of elections, proposals and faults, and checks the safety invariants in each
// state. See docs/internals/explorer.md for a guide.
//
//	result, err := explore.Run(ctx, &explore.Options{Nodes: 3, Elections: 2, Proposals: 1}, nil)
//
// The explorer has no separate model of Raft. Every transition is a call to [raft.Driver], whose in-memory ports are
// copied along with the rest of the server's state. The explorer abstracts away two things that safety must not
// depend on: the absolute values of counters, and time, of which it keeps only the order of events.
//
// A server's step depends only on its own state and its input. The explorer therefore interns server states,
// messages and link contents, represents the state of a cluster as a handful of their IDs, and memoizes steps.
//
// # Normalization
//
// Before a server's state is stored, normalize.go removes the differences that no step can observe:
//
//   - The time and all deadlines are the same in every state, because the explorer decides when a timer fires.
//   - The last contact with the leader or a peer is reduced to "recent" or "not recent", which is all that leader
//     stickiness and CheckQuorum need to know. A message whose handling depends on the last contact is tried both
//     ways.
//   - A follower's heartbeat rounds are set to zero, because rounds restart in each term. The same applies to its
//     ReadIndex requests.
//   - Write numbers are counted from the last durable write, and uncommitted bytes from the first uncommitted batch,
//     because the core uses only their differences.
//   - Unused slots and the fields of other roles are cleared, because the core resets them before use.
//   - Held messages are sorted by receiver, because order matters only among messages to the same receiver.
//
// TestNormalizingMakesNoDifference compares random walks with and without normalization. If you add a field to the
// core that holds a point in time, a growing number or a server ID, handle the field both in the normalization and
// in the symmetry reduction, which renames servers.
//
// # Compatibility
//
// Not for new code: programs that already use this package keep working in every later release.
package explore
