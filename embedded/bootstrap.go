package embedded

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

// A pendingIdentity is an operator's bootstrap or join request that has not
// taken effect yet.
//
// If the erased store once belonged to that same member, the board could vote
// twice in a term and would have lost acknowledged entries. To catch this
// mistake the node first listens for as long as leaderless members can stay
// silent. It can miss a cluster whose leader it does not hear.
type pendingIdentity struct {
	tag           uint32
	unanswered    raft.MemberSet // the founders that [Node.AutoBootstrap] waits for
	nonce         uint64         // identifies the responses to AutoBootstrap's requests
	until         raft.Instant   // end of the listening period, or the next question; 0 if no request is pending
	identity      raft.Identity
	bootstrap     bool // false for a join
	configuration raft.Configuration
}

// CheckAndBootstrap is like [Node.Bootstrap], but first checks that the operator is not bootstrapping a cluster that
// already exists. The node listens for two election timeouts, and refuses the request with [ClusterExists] if a Raft
// message from the cluster shows a term or an index above 1. The check misses a cluster of which the node hears only
// followers.
//
// CheckAndBootstrap returns at once, and the [Client] receives the result with the given tag. Meanwhile, keep calling
// [Node.Receive] and [Node.Poll]. [Node.Status] reports the pending identity, so that the network can receive the
// frames for its ID.
func (n *Node) CheckAndBootstrap(tag uint32, identity *raft.Identity, c *raft.Configuration) {
	if n.startListening(tag, identity) {
		n.pending.bootstrap, n.pending.configuration = true, *c
	}
}

// CheckAndJoin is like [Node.Join], but first checks that the operator is not reusing the identity of an existing
// member. The node listens as in [Node.CheckAndBootstrap]. It refuses the request with [MemberExists] if a message is
// addressed to the identity, because the cluster would not know a new member yet.
func (n *Node) CheckAndJoin(tag uint32, identity *raft.Identity) { n.startListening(tag, identity) }

// startListening starts the listening period. It refuses if the node has an
// identity, stored or pending, unless it only waits for founders.
func (n *Node) startListening(tag uint32, identity *raft.Identity) bool {
	n.deps.Store.Stored(&n.stored)
	if n.stored.Identity.Self.ID != 0 || n.pending.until != 0 && n.pending.unanswered == 0 {
		n.refuse(tag, Reason(raft.NotEmpty))
		return false
	}
	n.pending.unanswered = 0
	n.pending.tag, n.pending.identity, n.pending.bootstrap = tag, *identity, false
	n.pending.until = n.deps.Clock.Now() + 2*raft.Instant(n.settings.ElectionTimeout)
	return true
}

// checkPendingIdentity refuses the pending request if the decoded frame contradicts it.
func (n *Node) checkPendingIdentity(damage wire.Damage) {
	a, m := &n.pending, &n.frame.Message
	if a.until == 0 {
		return
	}
	switch {
	case damage == wire.OldCopyCheckFrame && m.Probe && a.bootstrap:
		n.receiveFromFounder(&a.identity, 0)
	case damage != wire.Intact || m.Cluster != a.identity.Cluster:
	case !a.bootstrap && m.To == a.identity.Self:
		n.refusePending(MemberExists)
	case a.bootstrap && (m.Term > 1 || max(m.Commit, m.Index, m.Last) > 1):
		// A cluster that is still bootstrapping has at most term 1 and its
		// leader's one entry. A later leader reveals its log only after a
		// reply, so the term is checked too.
		n.refusePending(ClusterExists)
	}
}

func (n *Node) refusePending(reason Reason) {
	n.pending.until, n.pending.unanswered = 0, 0
	n.refuse(n.pending.tag, reason)
}

// bootstrapOrJoin bootstraps or joins once the listening period is over. It
// returns the next deadline.
func (n *Node) bootstrapOrJoin(now raft.Instant) raft.Instant {
	a := &n.pending
	if a.until == 0 {
		return Never
	}
	if now < a.until {
		return a.until
	}
	if a.unanswered != 0 {
		n.askFounders()
		a.until = now + raft.Instant(n.settings.Heartbeat)
		return a.until
	}
	a.until = 0
	var refusal raft.Refusal
	if a.bootstrap {
		refusal = n.Bootstrap(&a.identity, &a.configuration)
	} else {
		refusal = n.Join(&a.identity)
	}
	n.answerStarted(a.tag, Reason(refusal.Code))
	return now
}
