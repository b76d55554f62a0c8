package invariants

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/membership"
)

// checkLeaseQuorum checks that no quorum would vote for another candidate while a leader uses its lease. This check
// finds a lease that is too long even if no election happens to take place during the lease.
func (c *Checker) checkLeaseQuorum(leader *cluster.Server) {
	config, _ := leader.Driver.Node().Configuration()
	if membership.IsQuorum(c.VotersOf(config, c.wouldVote), config) {
		c.Fail("lease", "server %d serves a read from its lease, but a quorum would already vote for another server", leader.ID)
	}
}

// wouldVote reports whether a server would grant a pre-vote to a candidate whose log is ahead of the server's own log.
func (c *Checker) wouldVote(s *cluster.Server) bool {
	if !s.Up {
		return false
	}
	n := s.Driver.Node()
	// The candidate's log is longer than the server's log, because a server that was told that its leader is gone may
	// reject a candidate with an equal log.
	_, out := c.DryRun(s, &raft.Message{
		Kind: raft.PreVote, Cluster: cluster.ClusterNumber, From: raft.Member{ID: s.ID + 1, Incarnation: 1}, To: s.Member,
		Term: n.Term() + 1, LogTerm: n.Term(), Index: n.Last() + 1,
	})
	return slices.ContainsFunc(out.Messages[:out.Count], func(m raft.Message) bool {
		return m.Kind == raft.PreVoteReply && !m.Reject
	})
}
