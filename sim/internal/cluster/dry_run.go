package cluster

import "github.com/driftless-raft/driftless/raft"

// DryRun delivers a message to a copy of a server's node, to find out how the node would react. It returns the copy and
// the effects of the step, whose memory is reused for the next copy. It makes no random choice, so it does not change
// the run.
func (c *Cluster) DryRun(s *Server, m *raft.Message) (*raft.Node, *raft.Effects) {
	c.copied = *s.Driver.Node()
	c.input = raft.Input{Kind: raft.Receive, Message: *m, Room: s.Disk.Room()}
	c.copied.Step(s.Clock.Now(), &c.input, &c.effects)
	return &c.copied, &c.effects
}

// TransferTarget returns the voter to which the server is transferring its leadership, or 0. The core names that voter
// only when it refuses a proposal, so a copy of the node gets one.
func (s *Server) TransferTarget() raft.ID {
	c := s.Cluster
	c.copied = *s.Driver.Node()
	c.input = raft.Input{Kind: raft.Propose}
	c.copied.Step(0, &c.input, &c.effects)
	if c.effects.Refusal.Code != raft.Transferring {
		return 0
	}
	return c.effects.Refusal.Node
}
