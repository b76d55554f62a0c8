package embedded

import "github.com/driftless-raft/driftless/raft"

// A handover is a transfer of leadership that has told its target to campaign. That message may arrive at any later
// time, so the core grants no more leases in the term, even if the transfer fails (§6.4.1). No board can then drive an
// [Output] until the next term, and a healthy cluster has no reason to begin one. So the leader tries again.
//
// The node goes by that message, and not by the missing lease. A slow network denies leases too, and elections would
// only make it slower.
type handover struct {
	term    raft.Term // in which the message was sent
	retryAt raft.Instant
	slot    uint8 // of the last target that the node chose
}

// handoverTimeouts is the time between attempts, in election timeouts. A leader takes no commands during an attempt,
// which lasts for about one.
const handoverTimeouts = 2

// noteHandover takes in that the core has told a peer to campaign.
func (n *Node) noteHandover(term raft.Term) {
	if h := &n.handover; h.term != term {
		h.term, h.retryAt = term, n.deps.Clock.Now()+handoverTimeouts*raft.Instant(n.settings.ElectionTimeout)
	}
}

// repeatHandover has a leader whose transfer has failed try a voter that it hears. The voters take turns, because one
// that answers may still be unable to campaign.
func (n *Node) repeatHandover(now raft.Instant) {
	h, core := &n.handover, n.driver.Node()
	if h.term != core.Term() || now < h.retryAt {
		return
	}
	h.retryAt = now + handoverTimeouts*raft.Instant(n.settings.ElectionTimeout)
	members, _ := core.Configuration()
	targets := members.Voters & n.heardLately()
	for range raft.MaxMembers {
		h.slot = (h.slot + 1) % raft.MaxMembers
		if targets>>h.slot&1 != 0 && n.driver.Transfer(members.Members[h.slot]).Code == raft.OK {
			break
		}
	}
	n.applyAndAnswer()
}
