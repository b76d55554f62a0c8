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
func (c *Checker) trackStep(s *cluster.Server, in *raft.Input, out *raft.Effects) {
	n := s.Driver.Node()
	if in.Kind == raft.Receive && out.Count > 0 {
		c.CheckReplyIndex(s, &in.Message, out) // which says what may be lost
	}
	if n.Role() != raft.Leader {
		return
	}
	if before := &s.LastState; before.Role != raft.Leader || before.Term != n.Term() {
		c.Coverage[coverage.Elections]++
		c.recordLeader(s, n.Term())
	}
	log := &s.Disk.WrittenLog
	for next := c.CommitIndex() + 1; next <= min(n.Commit(), log.Last) && log.Holds(next); next++ {
		c.Committed = append(c.Committed, CommittedEntry{Entry: log.At(next), In: n.Term(), At: c.Now})
	}
}

// RecordAck records the machine's state after a command that was acknowledged to a client. Every
// machine must reach that state at that index.
func (c *Checker) RecordAck(s *cluster.Server, index raft.Index, state uint64) {
	c.ackedResults = Grow(c.ackedResults, uint64(index))
	first := state
	if uint64(index) < uint64(len(c.Results)) && c.Results[index] != 0 {
		first = c.Results[index]
	}
	if before := c.ackedResults[index]; before != 0 {
		first = before
	}
	c.ackedResults[index] = state
	if first != state {
		c.Fail("durability",
			"server %d told a client that its command is done at %d, where another server had done something else",
			s.ID, index)
	}
}

// checkDurability checks a machine against the result acknowledged at its index.
func (c *Checker) checkDurability(s *cluster.Server) {
	index := uint64(s.Machine.Index)
	if index < uint64(len(c.ackedResults)) && c.ackedResults[index] != 0 && c.ackedResults[index] != s.Machine.Result() {
		c.Fail("durability",
			"server %d has another state after entry %d than the one a client was told of: what was acknowledged is lost there",
			s.ID, index)
	}
}

// CheckAgreement checks that servers with the same applied index have the same state.
func (c *Checker) CheckAgreement() {
	for i, s := range c.Servers[:c.Count] {
		for _, other := range c.Servers[:i] {
			if s.Up && other.Up && s.Machine.Index == other.Machine.Index && s.Machine.Result() != other.Machine.Result() {
				c.Fail("durability", "servers %d and %d have applied everything up to %d and hold different states",
					other.ID, s.ID, s.Machine.Index)
			}
		}
	}
}
