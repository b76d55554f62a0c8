// Package oldcopy detects a store that was replaced by an older copy. Such a store has lost votes and entries that its
// server acknowledged, and Raft relies on both (§3.8).
//
// A store has a [History] of generations. Each peer keeps a [PeerRecord] of the store, and answers with it when asked.
// A [Guard] makes all decisions of one process. It does no I/O, and has no clock and no lock: the server and the
// simulator give it facts, and carry out its [Effects].
//
// # Invariants
//
//   - A generation is durable before a peer learns of it. So no record is ahead of an intact store, and such a store
//     is never refused.
//   - A server saves a peer's new boot before it relies on that peer, and hears only the latest boot.
//   - A restarted server takes no part until all peers have answered, or an election timeout has passed.
//   - An answer is compared however late it comes, and a refusal is final.
//
// # Why the leader's answer is not enough
//
// A leader has all entries that were committed before its term, but it may have been deposed without knowing it:
//
//	A  leads term 5, and is cut off             log: 1 2
//	B  is copied, then votes for C in term 6    log: 1 2 x
//	C  leads term 6, and commits x with B       log: 1 2 x
//
// Now B starts from the copy. A remembers nothing that the copy lacks. If that admitted B, then A would commit another
// entry in the place of x, a moment before the answer of C arrives.
//
// # Boards
//
// Boards have no heap and no connections. They exchange records in their own way, and compare them with
// [History.Older], as a Guard does. So history.go must not allocate, and this package imports only the core.
package oldcopy
