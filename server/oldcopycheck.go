package server

import (
	"cmp"
	"context"
	"errors"
	"io"

	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
)

// awaitOldCopyCheck does what a server may do before it takes part.
func (m *mainLoop) awaitOldCopyCheck() {
	m.apply() // first, since it may take long, and the wait for peers has a limit
	m.connectMembers()
	m.history.Wait(m.config.host.clock.Now())
	m.log.Flush()
}

// dialBack connects to a peer that has dialled this server and is no member in its log. It may have joined after this
// directory was copied, and may send nothing that this server would answer.
func (m *mainLoop) dialBack(h *handshake) {
	peer := h.identity.Self
	switch members, _ := m.driver.Node().Configuration(); {
	case slotsOf(members, peer.ID) == 0:
		if link := m.linkTo(peer.ID); link != nil {
			link.signal()
		}
	case members.Find(peer) == 0:
		// The link of that ID belongs to the incarnation in the log, so this one gets a connection that only reads its
		// reply. The peer does not count that as a handshake, so it does not dial back in turn.
		link, compare := newLink(peer.ID, m.config, m.transport.handshake, h.addresses.peer), m.transport.comparePeerRecord
		link.checkPeerRecord = func(ctx context.Context, id raft.ID, reply *handshakeReply) (peerInfo, error) {
			return peerInfo{}, cmp.Or(compare(ctx, id, reply.remembered), io.EOF)
		}
		m.background.tasks.Go(func() { _, _ = link.connect(m.background.context) })
	}
}

// comparePeerRecord ends this server if its directory lacks what a peer remembers of it.
func (s *Server) comparePeerRecord(ctx context.Context, peer raft.ID, remembered oldcopy.PeerRecord) error {
	return s.inLoop(ctx, func(m *mainLoop) {
		_ = m.checkNotOldCopy(oldcopy.Answer{From: peer, Remembered: remembered, CompareOnly: true})
	})
}

// checkPeerRecord is called by a link with what its peer remembers of this server's directory. It returns the peerInfo
// to send to the peer, or an error if nothing may be sent.
func (s *Server) checkPeerRecord(ctx context.Context, peer raft.ID, reply *handshakeReply) (own peerInfo, err error) {
	if reply.linkedProcess != 0 && reply.linkedProcess != s.loop.cloneDetector.process {
		// The link may lead to a machine that has died unnoticed, and outlast this server's wait for its peers.
		return own, cmp.Or(s.comparePeerRecord(ctx, peer, reply.remembered), errAlreadyRunning)
	}
	var oldCopy error
	err = s.inLoop(ctx, func(m *mainLoop) {
		oldCopy = m.checkNotOldCopy(oldcopy.Answer{From: peer, Remembered: reply.remembered})
		own = m.ownPeerInfo()
	})
	return own, errors.Join(err, oldCopy)
}

// checkNotOldCopy returns an error if the directory lacks what a peer remembers of it. The server then ends.
func (m *mainLoop) checkNotOldCopy(answer oldcopy.Answer) error {
	if term, _, _, found := m.log.Header(answer.Remembered.Index); found {
		answer.EntryTerm = term
	}
	return m.history.Answered(answer, m.driver.Node())
}

// updateHistory tells peers what is durable here, and starts the next generation, when these are due.
func (m *mainLoop) updateHistory() {
	do := m.history.Update(m.config.host.clock.Now(), m.driver.Node())
	if do.Report {
		m.sendPeerInfo()
	}
	if do.Advance {
		m.background.tasks.Go(func() { // the disk may be slow
			m.history.Advance()
			m.background.events.signal()
		})
	}
}

// slotsOf returns the slots of a server. It has two while it is replaced.
func slotsOf(members *raft.Configuration, id raft.ID) (slots raft.MemberSet) {
	for slot, one := range members.Members {
		if one.ID == id {
			slots |= 1 << slot
		}
	}
	return slots
}
