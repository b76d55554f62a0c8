// Package spec is Raft as a specification: the abstract state of a whole cluster,
// and the actions by which it may change, each with the guard that must hold. It
// follows Diego Ongaro's TLA+ specification (raft.tla) and chapter 4 of the
// dissertation "Consensus: Bridging Theory and Practice" (2014), and adds what a
// real server can't do without: storage that is durable late, snapshots,
// reads with their rounds of heartbeats, leases, and the outcomes that clients are told.
// Section numbers in comments are the dissertation's.
//
// It is written to be checked against: it shares no code with the core, imports
// nothing of it, and sees the whole cluster at once. An action either happens or
// returns a [Refusal] that names itself and the part of its guard that does not
// hold, and changes nothing.
//
//	var s spec.State
//	s.Init(spec.Configuration{Voters: spec.SetOf(1, 2, 3)})
//	if refusal := s.BecomeLeader(1); refusal != nil {
//		fmt.Println(refusal) // BecomeLeader(1): its role is down, not candidate
//	}
//
// Sent messages are kept as a growing set of facts for each term, and an action that receives one
// checks that the fact exists. So loss, delay, duplication and reordering need no actions. For a
// leader, the facts are the highest log index and commit index sent to each server: a leader only
// appends, so it could have sent anything lower as well.
//
// PreVote, the timers that heartbeats reset, flow control and compaction change
// nothing here: they are stuttering steps. A snapshot is the prefix of the log that it
// stands for. There are no clocks: leases assume only that the lease of a round expires
// at the leader before any server's promise for that round ends.
//
// The code that checks the real core against this specification, step by step, is in
// internal/refinement.
//
// This source is also what is proven: tools/prove translates the actions and the lemmas for SMT
// solvers, so actions keep to the part of Go that it describes. docs/internals/spec.md has the argument.
//
// The project's own: programs that use this package keep working, but build nothing new on it.
package spec
