package embedded

import "github.com/driftless-raft/driftless/raft"

// Submit sends a command to the leader, or proposes it if this node is the leader. It does not keep the slice. There is
// no response, and the command may be lost, duplicated or reordered. So submit an idempotent command, such as "set the
// level to 5" rather than "raise the level", and repeat it until the state machine shows its effect. Use a [Caller] for
// commands that must be applied exactly once.
func (n *Node) Submit(command []byte) {
	if !n.running() {
		return
	}
	core := n.driver.Node()
	n.batch[0] = raft.Entry{Data: command}
	switch {
	case core.Role() == raft.Leader:
		_, _, _ = n.driver.Propose(n.batch[:1])
		n.applyAndAnswer()
	case core.Leader().ID != 0:
		n.frame.Message = raft.Message{Kind: raft.Append, Last: 1}
		n.frame.Payload.Entries = n.batch[:1]
		n.sendAs(&n.stored.Identity, core.Leader())
	}
}

// receiveSubmitted proposes a command that a peer has submitted, and reports whether the frame held such a command. The
// command travels as an Append of term 0, which no leader sends. A board that does not lead drops it instead of
// forwarding it, so it can't circulate.
func (n *Node) receiveSubmitted() bool {
	m, entries := &n.frame.Message, n.frame.Payload.Entries
	if m.Kind != raft.Append || m.Term != 0 || len(entries) != 1 || entries[0].Kind != raft.Command {
		return false
	}
	if self := &n.stored.Identity; m.Cluster != self.Cluster || m.To != self.Self {
		return false
	}
	members, _ := n.driver.Node().Configuration()
	if members.Find(m.From) != 0 { // A non-member's command is dropped here, because term 0 would stop the core.
		_, _, _ = n.driver.Propose(entries)
	}
	return true
}
