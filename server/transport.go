package server

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
)

// A transport holds the links to peers, on which this server sends.
type transport struct {
	handshake *handshake // of this server
	byPeer    map[raft.ID]*peerLink
	members   raft.Configuration // whose members have links
	connected bool               // all of them, as far as their addresses are known

	comparePeerRecord func(context.Context, raft.ID, oldcopy.PeerRecord) error // for dialBack

	// See the fields of link.
	checkPeerRecord func(context.Context, raft.ID, *handshakeReply) (peerInfo, error)
	reportProcess   func(raft.ID, uint64)
}

// setIdentity has the server present itself to peers from now on.
func (m *mainLoop) setIdentity(identity *raft.Identity) {
	own := *identity
	at := addresses{m.config.Advertise, m.config.ClientAddress}
	m.transport.handshake = &handshake{
		oldest: oldestProtocol, newest: newestProtocol, identity: own, newestClusterVersion: m.config.host.newestClusterVersion, addresses: at,
		info: peerInfo{version: m.config.Version},
	}
	m.addresses.handshakes[own.Self.ID], m.addresses.latest[own.Self.ID] = m.transport.handshake, at
	m.identity.Store(&own)
}

// Send implements [raft.Transport].
func (m *mainLoop) Send(message *raft.Message, payload *raft.Payload) {
	peer := m.linkTo(message.To.ID)
	if peer == nil || !m.history.Admitted() || m.divergence.withholds(message) {
		return
	}
	if message.Kind == raft.Append {
		m.traced.announce(message, peer)
	}
	m.countSent(message, payload)
	peer.send(message, payload)
}

// linkTo returns the link to a peer, or nil if its address is not known.
func (m *mainLoop) linkTo(id raft.ID) *peerLink {
	peer := m.transport.byPeer[id]
	if address := m.addresses.of(id).peer; peer == nil && address != "" {
		peer = newLink(id, m.config, m.transport.handshake, address)
		peer.checkPeerRecord, peer.reportProcess = m.transport.checkPeerRecord, m.transport.reportProcess
		if _, known := m.addresses.latest[id]; !known {
			peer.fallbackAddress = m.addresses.stored(id).peer
		}
		m.transport.byPeer[id] = peer
		m.background.tasks.Go(func() { peer.run(m.background.context) })
	}
	return peer
}

// connectMembers opens links to all members, even if there is nothing to send. Once the leader is lost, names may be
// slow to resolve, or not resolve at all. And a learner that has moved is found only by its own handshake.
func (m *mainLoop) connectMembers() {
	l, n := &m.transport, m.driver.Node()
	members, _ := n.Configuration()
	if l.connected && *members == l.members {
		return
	}
	l.members, l.connected = *members, true
	wanted := map[raft.ID]bool{}
	for slot, member := range members.Members {
		if members.AllMembers()>>slot&1 == 1 && member != n.Self() {
			m.linkTo(member.ID)
			wanted[member.ID] = true
		}
	}
	for id, peer := range l.byPeer {
		peer.setMember(wanted[id])
	}
}

// warnOfUnknownAddresses logs the voters that a restarted server can't dial. If no member knows another's address, none
// is elected. That is so if servers of 0.6.0 were stopped before their first leader had stored the addresses.
func (m *mainLoop) warnOfUnknownAddresses() {
	members, _ := m.driver.Node().Configuration()
	for slot, member := range members.Members {
		if members.Voters>>slot&1 == 1 && member.ID != m.driver.Node().Self().ID && m.addresses.of(member.ID).peer == "" {
			m.config.Logger.Warn("no link", "peer", member.ID, "address", "", "reason", "its address is not known: if no leader is elected, name it in the setting peers")
		}
	}
}

// lastSentMessages are the last messages of their kinds, so that repeated ones are counted once.
type lastSentMessages struct {
	campaignTerm raft.Term                  // of this server's last campaign
	snapshots    map[raft.Member]raft.Index // the last that each peer was sent completely
}

// countSent counts campaigns and snapshots by the messages that leave.
func (m *mainLoop) countSent(message *raft.Message, payload *raft.Payload) {
	switch {
	case message.Kind == raft.SnapshotChunk:
		if last := message.Offset+uint64(message.Bytes) == payload.Snapshot.Size; last && m.sent.snapshots[message.To] != message.Index {
			m.sent.snapshots[message.To] = message.Index // the last chunk is sent again until the peer has installed it
			m.counters.SnapshotsSent++
		}
	case message.Kind != raft.Vote || message.Term == m.sent.campaignTerm:
	case message.Force:
		m.sent.campaignTerm = message.Term
		m.transferTerm = message.Term
		m.counters.CampaignsByTransfer++
	default:
		m.sent.campaignTerm = message.Term
		m.counters.CampaignsByTimeout++
	}
}

// ownPeerInfo returns what this server reports to its peers now.
func (m *mainLoop) ownPeerInfo() peerInfo {
	d := m.transport.handshake.info
	d.Report = m.history.Report(m.driver.Node())
	return d
}

// sendPeerInfo tells all peers what has changed about this server.
func (m *mainLoop) sendPeerInfo() {
	info := m.ownPeerInfo()
	for _, peer := range m.transport.byPeer {
		peer.sendPeerInfo(&info)
	}
}

// receive gives the core a message, unless this server does not take part yet, another boot of the sender is heard
// instead, it is an outdated program's part in an election, or there is no space for what the message brings.
func (m *mainLoop) receive(in *inboundMessage) {
	message, n := &in.frame.Message, m.driver.Node()
	superseded := m.history.Superseded(message.From, in.sender.info.Generation)
	if m.history.Admitted() && !superseded && !m.isOutdatedVoter(in) && m.hasSpaceFor(in) {
		m.history.BeforeReceive(message, n)
		m.observe(in)
		m.driver.Receive(message, &in.frame.Payload)
	}
}

// observe takes in what a message says besides what the core makes of it.
func (m *mainLoop) observe(in *inboundMessage) {
	message := &in.frame.Message
	// A peer refuses a read because it does not lead this server. If that counted as contact, a removed server would
	// name its last leader for as long as clients read there.
	if message.Kind != raft.ReadIndexReply || !message.Reject {
		m.lastContact[message.From.ID] = m.now
	}
	m.refreshAddresses(in.sender)
	m.fullPeers.update(message, m.now)
	switch {
	case message.Kind == raft.Vote && message.Force:
		m.transferTerm = message.Term
	case message.Kind == raft.Heartbeat:
		m.clockDrift.addHeartbeat(message, m.now, m.config.host.clock.Now())
	case message.Kind == raft.SnapshotChunk && message.Offset == 0:
		m.snapshot.arrivingSince = m.now
	}
}

// silence returns for how long a peer was not heard, but not since before the leader last changed.
func (m *mainLoop) silence(id raft.ID) time.Duration {
	contact := m.lastContact[id]
	if contact.Before(m.lastRoleAt) {
		contact = m.lastRoleAt
	}
	return time.Since(contact)
}
