package embedded

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

// AutoBootstrap is [Node.CheckAndBootstrap] for a program that has its founding members built in, and
// so cannot tell a new store from a wiped one. The node bootstraps only once every other
// member of c has answered that it is still in term 0. A vote or an entry that this member
// has forgotten has left a founder in a later term, whose answer refuses the request with
// ClusterExists. The check fails if all such founders were wiped or set back, too: members that were
// added later are not asked. It also needs a [raft.Clock.Jitter] that differs between starts.
// Call it only if Start has returned EmptyStore: a store that failed to open can look empty.
//
// The node asks for as long as an answer is missing, or until CheckAndBootstrap or CheckAndJoin
// replaces the request. A sole founder listens as in CheckAndBootstrap.
func (n *Node) AutoBootstrap(tag uint32, identity *raft.Identity, c *raft.Configuration) {
	a := &n.pending
	if !n.startListening(tag, identity) {
		return
	}
	a.bootstrap, a.configuration = true, *c
	a.unanswered = (c.Voters | c.Learners) &^ c.Find(identity.Self)
	if a.unanswered != 0 {
		a.until, a.nonce = 1, uint64(n.deps.Clock.Jitter(1<<63))
	}
}

// askFounders asks the founders that have not answered for their terms. The question is a
// OldCopyCheck and the answer an OldCopyCheckReply, both with Probe and the nonce as Offset.
func (n *Node) askFounders() {
	a := &n.pending
	for slot := range a.configuration.Members {
		if a.unanswered>>slot&1 != 0 {
			n.frame.Message = raft.Message{Kind: wire.OldCopyCheck, Probe: true, Offset: a.nonce}
			n.sendAs(&a.identity, a.configuration.Members[slot])
		}
	}
}

// receiveFromFounder answers a founder's question, or takes an answer.
//
//go:noinline
func (n *Node) receiveFromFounder(self *raft.Identity, term raft.Term) {
	a, m := &n.pending, &n.frame.Message
	switch {
	case m.Cluster != self.Cluster || m.To != self.Self:
	case m.Kind == wire.OldCopyCheck:
		m.Kind, m.Term = wire.OldCopyCheckReply, term
		n.sendAs(self, m.From)
	case a.unanswered == 0 || m.Offset != a.nonce: // an answer from before a wipe proves nothing
	case m.Term != 0:
		n.refusePending(ClusterExists)
	default:
		a.unanswered &^= a.configuration.Find(m.From)
		if a.unanswered == 0 {
			a.until = 1
		}
	}
}

// sendAs addresses and sends the message in n.frame.
func (n *Node) sendAs(self *raft.Identity, to raft.Member) {
	m := &n.frame.Message
	m.Cluster, m.From, m.To = self.Cluster, self.Self, to
	n.Send(m, &n.frame.Payload)
}
