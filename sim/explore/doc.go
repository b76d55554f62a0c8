// Package explore walks all states that a small cluster of the real core can
// reach within budgets of elections, proposals and faults, breadth first, and
// checks the safety rules in each.
//
// Raft is not modelled: every transition is a call of [raft.Driver], with in-memory ports
// that are copied with the rest of a server's state. Two things that safety must not
// depend on are abstracted: time, of which only the order remains, and the absolute
// values of counters. docs/internals/explorer.md says how to use it.
//
// A server's step depends only on its own state and its input. So server states, messages
// and link contents are interned, a cluster's state is a handful of their IDs, and steps
// are memoized.
//
//	result, err := explore.Run(ctx, &explore.Options{Nodes: 3, Elections: 2, Proposals: 1}, nil)
//
// # Normalization
//
// Before a server's state is kept, normalize.go replaces what no step can observe:
//
//   - The time and all deadlines are the same in every state, because the explorer decides when a timer fires.
//   - The last contact with the leader or a peer is only recent or not, which is all that stickiness and CheckQuorum ask.
//     A message that depends on it is tried both ways.
//   - A follower's heartbeat rounds are zero, since rounds start again in each term. So are its ReadIndex requests.
//   - Write numbers count from the last durable write, and uncommitted bytes from the first uncommitted batch, since only
//     differences are used.
//   - The fields of other roles and unused slots are cleared, since the core resets them before it uses them.
//   - Held messages are sorted by receiver, since only those to one receiver are ordered.
//
// TestNormalizingMakesNoDifference compares random walks with and without it. A new field of the core that is an instant,
// a growing number or a server's ID must be added there, and to the renaming of servers for symmetry.
//
// # Compatibility
//
// The project's own: programs that use this package keep working, but build nothing new on it.
package explore
