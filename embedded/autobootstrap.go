package embedded

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

// AutoBootstrap is like [Node.CheckAndBootstrap], but for firmware that has the cluster's initial members built in, and
// therefore can't tell new log storage from erased log storage. Call it only after [Node.Start] has returned
// [raft.EmptyStore], because log storage that failed to open can also look empty.
//
// The node bootstraps only after every other member of c has confirmed that it is still in term 0. If this member has
// forgotten a vote or an entry, then some initial member is in a later term, and its response makes the node refuse the
// request with [ClusterExists]. The check is defeated if all such initial members were also erased or rolled back,
// because members that were added later are not asked. The check also needs a [raft.Clock.Jitter] that differs between
// starts.
//
// The node keeps asking until all responses have arrived, or until CheckAndBootstrap or [Node.CheckAndJoin] replaces
// the request. If c has no other member, the node only listens, as in CheckAndBootstrap.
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

// askFounders asks each initial member that has not responded yet for its term. The request is an OldCopyCheck and the
// response is an OldCopyCheckReply. Both have Probe set, and carry the nonce in Offset.
func (n *Node) askFounders() {
	a := &n.pending
	for slot := range a.configuration.Members {
		if a.unanswered>>slot&1 != 0 {
			n.frame.Message = raft.Message{Kind: wire.OldCopyCheck, Probe: true, Offset: a.nonce}
			n.sendAs(&a.identity, a.configuration.Members[slot])
		}
	}
}

// receiveFromFounder handles a request of [Node.askFounders] from another initial member, or a response to its own
// request.
//
//go:noinline
func (n *Node) receiveFromFounder(self *raft.Identity, term raft.Term) {
	a, m := &n.pending, &n.frame.Message
	switch {
	case m.Cluster != self.Cluster || m.To != self.Self:
	case m.Kind == wire.OldCopyCheck:
		m.Kind, m.Term = wire.OldCopyCheckReply, term
		n.sendAs(self, m.From)
	case a.unanswered == 0 || m.Offset != a.nonce: // A response from before this board was erased proves nothing.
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
