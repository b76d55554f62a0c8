package cluster

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
)

// Quorum reports whether the members that satisfy holds are a majority of the voters and, in a
// joint configuration, of the outgoing voters. It does not rely on the core's own counting.
func (c *Cluster) Quorum(config *raft.Configuration, holds func(*referencelog.Log, uint8) bool) bool {
	var set raft.MemberSet
	// Each iteration visits the lowest slot in rest, and rest &= rest - 1 then removes that slot.
	for rest := config.Voters | config.Outgoing; rest != 0; rest &= rest - 1 {
		slot := membership.FirstSlot(rest)
		if log, incarnation := c.DurableLog(config.Members[slot]); log != nil && holds(log, incarnation) {
			set |= 1 << slot
		}
	}
	return membership.IsQuorum(set, config)
}

// VotersOf returns the set of a configuration's voters, including outgoing voters, whose servers satisfy holds. A voter
// whose disk was wiped is left out.
func (c *Cluster) VotersOf(config *raft.Configuration, holds func(*Server) bool) raft.MemberSet {
	var set raft.MemberSet
	for rest := config.Voters | config.Outgoing; rest != 0; rest &= rest - 1 {
		slot := membership.FirstSlot(rest)
		if s := c.Find(config.Members[slot].ID); s != nil && s.Member == config.Members[slot] && holds(s) {
			set |= 1 << slot
		}
	}
	return set
}

// EstablishedLeader returns the leader of the highest term if it has committed an entry of that
// term, else nil.
func (c *Cluster) EstablishedLeader() *Server {
	s := c.Leader
	if s == nil || !s.Up || !c.Survives(s) || s.LastState.Role != raft.Leader || s.LastState.Commit == 0 {
		return nil
	}
	if log := &s.Disk.WrittenLog; !log.Holds(s.LastState.Commit) || log.At(s.LastState.Commit).Term != s.LastState.Term {
		return nil
	}
	return s
}

// IsVoter reports whether a server is a voter in its own configuration. It is false for a leader that has removed
// itself and is about to step down.
func (s *Server) IsVoter() bool {
	return s.LastState.Configuration.Find(s.Member)&s.LastState.Configuration.Voters != 0
}

// SpareFollower returns a random voter other than the leader, for a test that cuts this voter off or slows it down. It
// returns nil if leader is nil, or if there are fewer than three voters, because a quorum then needs every voter.
func (c *Cluster) SpareFollower(leader *Server) *Server {
	if leader == nil {
		return nil
	}
	voters := membership.Voters(&leader.LastState.Configuration)
	if len(voters) < 3 {
		return nil
	}
	s := c.Find(voters[c.Decisions.Draw(uint64(len(voters)))].ID)
	if s == leader {
		s = c.Find(voters[0].ID)
		if s == leader {
			s = c.Find(voters[1].ID)
		}
	}
	return s
}

// MatchOf returns the leader's match index for a member.
func (s *Server) MatchOf(m raft.Member) raft.Index {
	configuration, _ := s.Driver.Node().Configuration()
	for rest := configuration.AllMembers(); rest != 0; rest &= rest - 1 {
		if slot := membership.FirstSlot(rest); configuration.Members[slot] == m {
			return s.Driver.Node().Match(slot)
		}
	}
	return 0
}

// IsLinearizable reports whether reads in the given mode must see every write that was acknowledged before they began.
// Lease reads must do so only if the clocks stay within their configured bound.
func (c *Cluster) IsLinearizable(mode raft.ReadMode) bool {
	return mode == raft.Linearizable || (mode == raft.Lease && c.Options.ClocksWithinBound())
}

// rareEventState records what a server has done since its start. Package invariants needs this history to recognize the
// rare situations that it counts for coverage.
type rareEventState struct {
	LeaseTerm    raft.Term // the last term in which the server served a lease read
	TransferTerm raft.Term // the last term in which the server sent TimeoutNow
	ForcedTerm   raft.Term // the term of the server's last campaign if TimeoutNow caused it, or else 0
	Pipelining   uint16    // the followers that get entries without waiting for replies, one bit each
	Snapshotting uint16    // the followers that are being sent a snapshot, one bit each
	Chunks       [options.ServersMax]SentChunk
}

// A SentChunk identifies the last snapshot chunk that was sent to a server.
type SentChunk struct {
	Index  raft.Index
	Offset uint64
}

// LastTerm returns the term of the last entry in the server's log, whether or not that entry is durable.
func (s *Server) LastTerm() raft.Term { return s.Disk.WrittenLog.At(s.Disk.WrittenLog.Last).Term }
