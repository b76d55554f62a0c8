package server

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// fullPeers are the peers that have no space for more entries, as their replies to the leader say. If the others are no
// quorum, nothing can be committed until a disk has space again.
type fullPeers map[raft.Member]fullPeer

// A fullPeer is a peer without space, and which of its replies say so.
type fullPeer struct {
	entries, log bool // entries: the last ones that it was sent did not fit; log: no entry does
	since        time.Time
}

// update takes in what a reply says about the peer's space.
func (f *fullPeers) update(m *raft.Message, now time.Time) {
	peer, known := (*f)[m.From]
	switch {
	case m.Kind == raft.AppendReply && !m.Reject:
		peer.entries = m.Full
	case m.Kind == raft.HeartbeatReply:
		peer.log = m.Full
	default:
		return
	}
	switch {
	case !peer.entries && !peer.log:
		delete(*f, m.From)
		return
	case !known:
		peer.since = now
	}
	if *f == nil {
		*f = fullPeers{}
	}
	(*f)[m.From] = peer
}

// fullFor reports whether a peer has had no space for at least the given time. A log that is about to be cut has none
// for a moment.
func (f fullPeers) fullFor(peer raft.Member, now time.Time, duration time.Duration) bool {
	full, known := f[peer]
	return known && now.Sub(full.since) >= duration
}

// blockedByFullPeers reports whether this server leads, hears from a quorum, and still can't commit anything because of
// full peers. A peer that needs a snapshot first counts as full as well: it may have no space for that, and does not say
// so.
func (m *mainLoop) blockedByFullPeers() bool {
	n := m.driver.Node()
	if len(m.fullPeers) == 0 || n.Role() != raft.Leader {
		clear(m.fullPeers) // the next leader learns it again
		return false
	}
	m.log.Stored(&m.stored)
	settled := m.now.Sub(m.lastRoleAt) >= m.config.ElectionTimeout // peers have reported their logs
	configuration, _ := n.Configuration()
	heard, withSpace := raft.MemberSet(0), raft.MemberSet(0)
	for slot, peer := range configuration.Members {
		bit := raft.MemberSet(1) << slot
		if configuration.AllMembers()&bit == 0 || peer != n.Self() && m.silence(peer.ID) >= 2*m.config.ElectionTimeout {
			continue
		}
		heard |= bit
		needsSnapshot := settled && peer != n.Self() && n.Match(slot) < m.stored.Base
		if !needsSnapshot && !m.fullPeers.fullFor(peer, m.now, m.config.ElectionTimeout) {
			withSpace |= bit
		}
	}
	return configuration.Quorum(heard) && !configuration.Quorum(withSpace)
}

// transferTargetWithSpace returns the best server to lead next among those with space, or the zero Member.
func (m *mainLoop) transferTargetWithSpace() raft.Member {
	status := m.status()
	for i := range status.Members {
		if _, full := m.fullPeers[status.Members[i].Member]; full {
			status.Members[i].Heard = false
		}
	}
	return status.TransferTarget()
}
