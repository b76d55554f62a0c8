package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
)

// With Options.BlackBoxOnly, a run can fail only by what its users could see: the responses to clients, the contents of
// the state machines, and whether the cluster recovers. A node that violates an internal invariant keeps running, and a
// node that fails an assertion crashes and is restarted. The checker still records elections and commits, because the
// fault injection and the simulated clients use these records. The records may be wrong if the core has a bug.

// trackStep records a step's elections and commits without checking them.
func (c *Checker) trackStep(s *cluster.Server, in *raft.Input, out *raft.Effects) {
	n := s.Driver.Node()
	if in.Kind == raft.Receive && out.Count > 0 {
		// CheckReplyIndex is called only because it records the highest index that the server has acknowledged. The
		// fault injection needs that index to know which entries it may damage.
		c.CheckReplyIndex(s, &in.Message, out)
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

// RecordAck records state, the hash of a server's state machine after the command at index, when that command is
// acknowledged to a client. Every other state machine must have the same hash at that index.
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
			"server %d acknowledged a command at index %d, but another server applied a different command there",
			s.ID, index)
	}
}

// checkDurability checks that no acknowledged write is lost. If the last command that a server has applied was
// acknowledged to a client, the server's state machine must have the hash that RecordAck recorded for that index.
func (c *Checker) checkDurability(s *cluster.Server) {
	index := uint64(s.Machine.Index)
	if index < uint64(len(c.ackedResults)) && c.ackedResults[index] != 0 && c.ackedResults[index] != s.Machine.Result() {
		c.Fail("durability",
			"server %d has lost an acknowledged write: its state after entry %d differs from the acknowledged state",
			s.ID, index)
	}
}

// CheckAgreement checks that running servers with the same applied index have the same state.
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
