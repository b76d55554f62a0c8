package server

import (
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// checkLeaderLives gives the core a hint if a connection of the leader has ended, and its port turns out to be closed.
func (t *transport) checkLeaderLives(ended *peers.Handshake) {
	// A leader of 0.6.0 may hold a lease without saying so.
	if !t.isLeadersLast(ended) || ended.CommonProtocol() < peers.InfoProtocol {
		return
	}
	t.background.tasks.Go(func() {
		if !t.settings.IsGone(t.background.context, ended.Addresses.Peer) {
			return
		}
		_ = t.background.events.push(event{action: &loopCall{waitingCaller: newCaller(), run: func(m *mainLoop) {
			if leader := ended.Identity.Self; t.isLeadersLast(ended) {
				m.summaries.note(recording.PortClosed, leader.ID, lookInterval)
				t.driver.PeerLost(leader)
			}
		}}}) // It fails only when the server ends.
	})
}

// isLeadersLast reports whether a handshake is of the leader, which has not connected again since.
func (t *transport) isLeadersLast(h *peers.Handshake) bool {
	return t.running && t.addresses.handshakeOf(t.driver.Node().Leader()) == h
}
