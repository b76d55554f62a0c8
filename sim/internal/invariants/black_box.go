package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
)

// With Options.BlackBoxOnly a run is judged as its users would judge it: by what clients were told,
// what the state machines hold, and whether the cluster recovers. A node that breaks an invariant
// continues; one that fails an assertion is a process that ends and is restarted. What is known
// of such a run may be wrong where the core is, and only serves to choose faults.

// trackStep records a step's elections and commits without checking them.
func (l *Checker) trackStep(s *cluster.Server, in *raft.Input, out *raft.Effects) {
	n := s.Driver.Node()
	if in.Kind == raft.Receive && out.Count > 0 {
		l.CheckReplyIndex(s, &in.Message, out) // which says what may be lost
	}
	if n.Role() != raft.Leader {
		return
	}
	if before := &s.LastState; before.Role != raft.Leader || before.Term != n.Term() {
		l.Coverage[coverage.Elections]++
		l.recordLeader(s, n.Term())
	}
	log := &s.Disk.WrittenLog
	for next := l.CommitIndex() + 1; next <= min(n.Commit(), log.Last) && log.Holds(next); next++ {
		l.Committed = append(l.Committed, CommittedEntry{Entry: log.At(next), In: n.Term(), At: l.Now})
	}
}

// RecordAck records the machine's state after a command that was acknowledged to a client. Every
// machine must reach that state at that index.
func (l *Checker) RecordAck(s *cluster.Server, index raft.Index, state uint64) {
	l.ackedResults = Grow(l.ackedResults, uint64(index))
	first := state
	if uint64(index) < uint64(len(l.Results)) && l.Results[index] != 0 {
		first = l.Results[index]
	}
	if before := l.ackedResults[index]; before != 0 {
		first = before
	}
	l.ackedResults[index] = state
	if first != state {
		l.Fail("durability", "server %d told a client that its command is done at %d, where another server had done something else", s.ID, index)
	}
}

// checkDurability checks a machine against the result acknowledged at its index.
func (l *Checker) checkDurability(s *cluster.Server) {
	index := uint64(s.Machine.Index)
	if index < uint64(len(l.ackedResults)) && l.ackedResults[index] != 0 && l.ackedResults[index] != s.Machine.Result() {
		l.Fail("durability", "server %d has another state after entry %d than the one a client was told of: what was acknowledged is lost there", s.ID, index)
	}
}

// CheckAgreement checks that servers with the same applied index have the same state.
func (l *Checker) CheckAgreement() {
	w := l.Cluster
	for i, s := range w.Servers[:w.Count] {
		for _, other := range w.Servers[:i] {
			if s.Up && other.Up && s.Machine.Index == other.Machine.Index && s.Machine.Result() != other.Machine.Result() {
				l.Fail("durability", "servers %d and %d have applied everything up to %d and hold different states", other.ID, s.ID, s.Machine.Index)
			}
		}
	}
}
