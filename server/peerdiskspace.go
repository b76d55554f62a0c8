package server

import (
	"slices"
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
func (f *fullLog) blockedByFullPeers() bool {
	n := f.driver.Node()
	if len(f.peers) == 0 || n.Role() != raft.Leader {
		clear(f.peers) // the next leader learns it again
		return false
	}
	f.log.Stored(&f.stored)
	settled := f.now.Sub(f.leaders.lastRoleAt) >= f.config.ElectionTimeout // peers have reported their logs
	configuration, _ := n.Configuration()
	heard, withSpace := raft.MemberSet(0), raft.MemberSet(0)
	for slot, peer := range configuration.Members {
		bit := raft.MemberSet(1) << slot
		if configuration.AllMembers()&bit == 0 || peer != n.Self() && !f.leaders.hears(peer.ID) {
			continue
		}
		heard |= bit
		needsSnapshot := settled && peer != n.Self() && n.Match(slot) < f.stored.Base
		if !needsSnapshot && !f.peers.fullFor(peer, f.now, f.config.ElectionTimeout) {
			withSpace |= bit
		}
	}
	return configuration.Quorum(heard) && !configuration.Quorum(withSpace)
}

// transferTargetWithSpace returns the best server to lead next among those with space, or the zero Member.
func (f *fullLog) transferTargetWithSpace(except ...raft.Member) raft.Member {
	n := f.driver.Node()
	members, _ := n.Configuration()
	status := Status{Identity: raft.Identity{Self: n.Self()}}
	for slot, member := range members.Members {
		if _, full := f.peers[member]; !full && members.Voters>>slot&1 == 1 && !slices.Contains(except, member) {
			voter := MemberStatus{Member: member, Voter: true, Heard: f.leaders.hears(member.ID), Match: n.Match(slot)}
			status.Members = append(status.Members, voter)
		}
	}
	return status.TransferTarget()
}
