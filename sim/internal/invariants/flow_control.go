package invariants

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/rules"
)

// CheckProposalLimits checks a proposal that a leader has accepted but not yet written. The proposal must not use the
// log space that Settings.Reserve keeps for the core's own entries, and the uncommitted entries of all terms must stay
// within Settings.MaxUncommittedBytes.
func (c *Checker) CheckProposalLimits(s *cluster.Server, in *raft.Input) {
	c.Evaluated[rules.AtProposal]++
	if room := in.Room.Entries; room < in.Count || room-in.Count < c.Options.Reserve {
		c.Fail("flow-control", "leader %d used reserved log space for a proposal of %d entries: there was room for %d",
			s.ID, in.Count, room)
	}
	bytes := uint64(in.Bytes)
	limit := uint64(c.Options.MaxUncommitted)
	for index := s.Disk.WrittenLog.Last; index > s.LastState.Commit && bytes <= limit; index-- {
		_, _, size, _ := s.Disk.Header(index)
		bytes += uint64(size)
	}
	if bytes > limit {
		c.Fail("flow-control",
			"leader %d accepted a proposal of %d bytes, so at least %d bytes are uncommitted, but the limit is %d",
			s.ID, in.Bytes, bytes, limit)
	}
}

// CheckMessageSize checks that an outgoing message stays within its size limit. An Append with a single entry may be
// larger, because an entry can't be split.
func (c *Checker) CheckMessageSize(s *cluster.Server, m *raft.Message) {
	o := &c.Options
	switch {
	case m.Kind == raft.Append && m.Bytes > o.MaxMessageBytes && m.Last > m.Index+1,
		m.Kind == raft.SnapshotChunk && m.Bytes > o.ChunkBytes:
		c.Fail("flow-control", "server %d sent too many bytes at once: %s", s.ID, cluster.FormatMessage(m))
	}
}
