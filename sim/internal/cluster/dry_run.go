package cluster

import "github.com/driftless-raft/driftless/raft"

// DryRun gives a message to a copy of a server's node, and returns the copy and its effects, which are valid until the
// next call. It draws no decision, so the run stays the same.
func (w *Cluster) DryRun(s *Server, m *raft.Message) (*raft.Node, *raft.Effects) {
	w.copied = *s.Driver.Node()
	w.input = raft.Input{Kind: raft.Receive, Message: *m, Room: s.Disk.Room()}
	w.copied.Step(s.Clock.Now(), &w.input, &w.effects)
	return &w.copied, &w.effects
}
