package server

import (
	"cmp"
	"context"
	"errors"

	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// The check for an old copy
//
// Raft assumes that a disk keeps what was synced to it. A server that starts from an older copy of its data directory,
// such as a restored volume, has forgotten votes and acknowledged entries, and could make the cluster lose committed
// commands. The directory itself looks valid, so only the peers can tell. Each peer keeps a record of this server: the
// generation of its directory, which rises at every start and regularly during writes, and its latest term and
// committed entry.
//
//	this server                                  peer
//	starts, and dials every member          ->   replies to the handshake with its record
//	compares the record with its directory  <-
//	stops if the directory is behind, or
//	reports its own generation              ->   updates its record
//
// These invariants hold:
//
//   - A link sends no frame until the record of its peer has been compared.
//   - The server exchanges no Raft messages and serves no commands or reads until it is admitted. It is admitted when
//     all peers have replied, or an election timeout after it has applied its own log, because a member may be down.
//   - A record that arrives later still stops the server if the directory is behind that record.
//
// Package oldcopy makes the decisions, and package history stores the records. This file connects them with the links
// and the main loop.

// awaitOldCopyCheck does the work that is allowed before the server is admitted: it applies its own log, and dials its
// peers.
func (m *mainLoop) awaitOldCopyCheck() {
	m.apply() // This comes first, because it may take long and must not use up the limited wait for the peers.
	m.transport.connectMembers()
	m.history.Wait(m.config.host.clock.Now())
	m.log.Flush()
}

// comparePeerRecord stops this server if its directory is behind a peer's record. Unlike checkPeerRecord, it does not
// count as that peer's reply, so the server goes on waiting for the peer.
func (s *Server) comparePeerRecord(ctx context.Context, peer raft.ID, remembered oldcopy.PeerRecord) error {
	return s.inLoop(ctx, func(m *mainLoop) {
		_ = m.checkNotOldCopy(oldcopy.Answer{From: peer, Remembered: remembered, CompareOnly: true})
	})
}

// checkPeerRecord is called by a link with the reply to its handshake, which holds the peer's record of this server. It
// returns the [peers.Info] to send to the peer, or an error if nothing may be sent.
func (s *Server) checkPeerRecord(
	ctx context.Context, peer raft.ID, reply *peers.HandshakeReply,
) (own peers.Info, err error) {
	if reply.LinkedProcess != 0 && reply.LinkedProcess != s.loop.acceptor.CloneDetector.Process {
		// The peer has a link to another process with this server's ID. That link may lead to a host that has died
		// unnoticed, and may outlast this server's wait for its peers, so the record is compared all the same.
		return own, cmp.Or(s.comparePeerRecord(ctx, peer, reply.Remembered), errAlreadyRunning)
	}
	var oldCopy error
	err = s.inLoop(ctx, func(m *mainLoop) {
		oldCopy = m.checkNotOldCopy(oldcopy.Answer{From: peer, Remembered: reply.Remembered})
		own = m.transport.ownPeerInfo()
	})
	return own, errors.Join(err, oldCopy)
}

// checkNotOldCopy returns an error if the directory is behind a peer's record. The server then stops.
func (m *mainLoop) checkNotOldCopy(answer oldcopy.Answer) error {
	if term, _, _, found := m.log.Header(answer.Remembered.Index); found {
		answer.EntryTerm = term
	}
	return m.history.Answered(answer, m.driver.Node())
}

// updateHistory reports to the peers what is durable here, and starts the directory's next generation, whenever either
// is due.
func (m *mainLoop) updateHistory() {
	do := m.history.Update(m.config.host.clock.Now(), m.driver.Node())
	if do.Report {
		m.transport.sendPeerInfo()
	}
	if do.Advance {
		m.background.tasks.Go(func() { // Advance waits for the disk, which may be slow.
			m.history.Advance()
			m.background.events.signal()
		})
	}
}

// errAlreadyRunning says that a peer has a link to another process with this server's ID.
var errAlreadyRunning = errors.New("refused: the peer still has a link to another process with this ID. If that lasts, " +
	"two servers run with this ID: stop the one that was replaced, or that was started from a copy of the other's data directory")

// doubtLink has the link to a peer check its connection. It is called when that peer has dialled this server, because
// the peer may have restarted.
func (s *Server) doubtLink(peer raft.ID) {
	_ = s.events.push(event{action: &loopCall{waitingCaller: newCaller(), run: func(m *mainLoop) {
		if link := m.transport.byPeer[peer]; link != nil {
			link.Doubt()
		}
	}}}) // The push fails only when the server is stopping.
}
