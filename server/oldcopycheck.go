package server

import (
	"cmp"
	"context"
	"errors"

	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// awaitOldCopyCheck does what a server may do before it takes part.
func (m *mainLoop) awaitOldCopyCheck() {
	m.apply() // first, since it may take long, and the wait for peers has a limit
	m.transport.connectMembers()
	m.history.Wait(m.config.host.clock.Now())
	m.log.Flush()
}

// comparePeerRecord ends this server if its directory lacks what a peer remembers of it.
func (s *Server) comparePeerRecord(ctx context.Context, peer raft.ID, remembered oldcopy.PeerRecord) error {
	return s.inLoop(ctx, func(m *mainLoop) {
		_ = m.checkNotOldCopy(oldcopy.Answer{From: peer, Remembered: remembered, CompareOnly: true})
	})
}

// checkPeerRecord is called by a link with what its peer remembers of this server's directory. It returns the
// peers.Info to send to the peer, or an error if nothing may be sent.
func (s *Server) checkPeerRecord(
	ctx context.Context, peer raft.ID, reply *peers.HandshakeReply,
) (own peers.Info, err error) {
	if reply.LinkedProcess != 0 && reply.LinkedProcess != s.loop.acceptor.CloneDetector.Process {
		// The link may lead to a machine that has died unnoticed, and outlast this server's wait for its peers.
		return own, cmp.Or(s.comparePeerRecord(ctx, peer, reply.Remembered), errAlreadyRunning)
	}
	var oldCopy error
	err = s.inLoop(ctx, func(m *mainLoop) {
		oldCopy = m.checkNotOldCopy(oldcopy.Answer{From: peer, Remembered: reply.Remembered})
		own = m.transport.ownPeerInfo()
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
		m.transport.sendPeerInfo()
	}
	if do.Advance {
		m.background.tasks.Go(func() { // the disk may be slow
			m.history.Advance()
			m.background.events.signal()
		})
	}
}

// errAlreadyRunning: the peer has a link to another process with this server's ID.
var errAlreadyRunning = errors.New("refused: the peer still has a link to another process with this ID. If that lasts, " +
	"this server runs already, and this one was started from a copy of its data directory: stop this one")

// doubtLink has the link to a peer checked, because that peer has dialled, perhaps after a restart.
func (s *Server) doubtLink(peer raft.ID) {
	_ = s.events.push(event{action: &loopCall{waitingCaller: newCaller(), run: func(m *mainLoop) {
		if link := m.transport.byPeer[peer]; link != nil {
			link.Doubt()
		}
	}}}) // it fails only when the server ends
}
