package server

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/history"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// A transport holds the links to peers, on which this server sends.
type transport struct {
	*replica
	settings    *peers.Config
	background  *backgroundTasks
	history     *history.Keeper
	onHandshake func(raft.ID) // a peer has named its addresses

	addresses addressBook
	handshake *peers.Handshake // of this server
	byPeer    map[raft.ID]*peers.Link
	members   raft.Configuration // whose members have links
	connected bool               // all of them, as far as their addresses are known

	comparePeerRecord func(context.Context, raft.ID, oldcopy.PeerRecord) error // for dialBack

	// See the fields of link.
	checkPeerRecord func(context.Context, raft.ID, *peers.HandshakeReply) (peers.Info, error)
	reportProcess   func(raft.ID, uint64)
}

// present has the server present itself to peers from now on.
func (t *transport) present(identity *raft.Identity, first firststate.Fingerprint) {
	own := *identity
	at := peers.Addresses{Peer: t.config.Advertise, Client: t.config.ClientAddress}
	t.handshake = &peers.Handshake{
		Oldest: peers.OldestProtocol, Newest: peers.NewestProtocol, Identity: own,
		NewestClusterVersion: t.config.host.newestClusterVersion, Addresses: at,
		Info: peers.Info{
			Version: t.config.Version, MachineVersion: t.applier.NewestVersion(), FindsVersions: true, FirstState: first,
		},
	}
	t.addresses.handshakes[own.Self.ID], t.addresses.latest[own.Self.ID] = t.handshake, at
}

// linkTo returns the link to a peer, or nil if its address is not known. It also returns nil for this server's own ID,
// which a configuration may list for the member that this server has replaced: that link would lead back here.
func (t *transport) linkTo(id raft.ID) *peers.Link {
	if t.handshake != nil && id == t.handshake.Identity.Self.ID {
		return nil
	}
	peer := t.byPeer[id]
	if address := t.addresses.of(id).Peer; peer == nil && address != "" {
		peer = peers.NewLink(id, t.settings, t.handshake, address)
		peer.CheckPeerRecord, peer.ReportProcess, peer.Drained = t.checkPeerRecord, t.reportProcess, t.background.events.signal
		if _, known := t.addresses.latest[id]; !known {
			peer.FallbackAddress = t.addresses.stored(id).Peer
		}
		t.byPeer[id] = peer
		t.background.tasks.Go(func() { peer.Run(t.background.context) })
	}
	return peer
}

// PathTo implements [hosting.Server].
func (s ownedServer) PathTo(ctx context.Context, address string) hosting.Path {
	var path hosting.Path
	err := s.inLoop(ctx, func(m *mainLoop) {
		for id, link := range m.transport.byPeer {
			if link.IsMember() && m.transport.addresses.of(id).Client == address {
				path = link
			}
		}
	})
	if err != nil {
		return nil
	}
	return path
}

// connectMembers opens links to all members, even if there is nothing to send. Once the leader is lost, names may be
// slow to resolve, or not resolve at all. And a learner that has moved is found only by its own handshake.
func (t *transport) connectMembers() {
	n := t.driver.Node()
	members, _ := n.Configuration()
	if t.connected && *members == t.members {
		return
	}
	t.members, t.connected = *members, true
	wanted := map[raft.ID]bool{}
	for slot, member := range members.Members {
		if members.AllMembers()>>slot&1 == 1 && member.ID != n.Self().ID {
			t.linkTo(member.ID)
			wanted[member.ID] = true
		}
	}
	for id, peer := range t.byPeer {
		peer.SetMember(wanted[id])
	}
	for _, p := range t.config.problems.Present() { // A member whose address was never known has no link to end it.
		if id, _ := p.Fact("peer").(raft.ID); p.Kind == problems.NoLink && !wanted[id] {
			t.config.problems.Clear(p.Kind, p.Subject)
		}
	}
}

// warnOfUnknownAddresses logs the voters that a restarted server can't dial. If no member knows another's address, none
// is elected. That is so if servers of 0.6.0 were stopped before their first leader had stored the addresses.
func (t *transport) warnOfUnknownAddresses() {
	members, _ := t.driver.Node().Configuration()
	for slot, member := range members.Members {
		if members.Voters>>slot&1 == 1 && member.ID != t.driver.Node().Self().ID && t.addresses.of(member.ID).Peer == "" {
			t.config.problems.Set(problems.NoLink, fmt.Sprint(member.ID), member.ID, "",
				"its address is not known: if no leader is elected, name it in the setting peers")
		}
	}
}

// ownPeerInfo returns what this server reports to its peers now.
func (t *transport) ownPeerInfo() peers.Info {
	d := t.handshake.Info
	d.Report = t.history.Report(t.driver.Node())
	d.DiskFailed = t.log.Cause() != nil && !errors.Is(t.log.Cause(), syscall.ENOSPC)
	return d
}

// sendPeerInfo tells all peers what has changed about this server.
func (t *transport) sendPeerInfo() {
	info := t.ownPeerInfo()
	for _, peer := range t.byPeer {
		peer.SendPeerInfo(&info)
	}
}

// dialBack connects to a peer that has dialled this server and is no member in its log. It may have joined after this
// directory was copied, and may send nothing that this server would answer.
func (t *transport) dialBack(h *peers.Handshake) {
	peer := h.Identity.Self
	switch members, _ := t.driver.Node().Configuration(); {
	case slotsOf(members, peer.ID) == 0:
		if link := t.linkTo(peer.ID); link != nil {
			link.Signal()
		}
	case members.Find(peer) == 0:
		// The link of that ID belongs to the incarnation in the log, so this one gets a connection of its own.
		link, ctx := peers.NewLink(peer.ID, t.settings, t.handshake, h.Addresses.Peer), t.background.context
		t.background.tasks.Go(func() {
			if remembered, answered := link.AskRecord(ctx); answered {
				_ = t.comparePeerRecord(ctx, peer.ID, remembered) // it fails only when the server ends
			}
		})
	}
}

// hasFailed reports whether the last connection to a peer has ended, and there is no new one.
func (t *transport) hasFailed(id raft.ID) bool {
	link := t.byPeer[id]
	if link == nil {
		return false
	}
	_, err := link.Trouble()
	return err != nil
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

// refusal returns the error for a code of the core's, with the leader if it is another server.
func (t *transport) refusal(code raft.Code) *Error {
	err := &Error{Code: code}
	if t.running {
		n := t.driver.Node()
		if leader := n.Leader(); leader != n.Self() {
			err.Leader = leader.ID
			err.LeaderAddress = t.addresses.of(leader.ID).Client
		}
	}
	return err
}

// sendDigest sends the other members a digest. The link to a removed member gets none: it would dial a machine that may
// belong to another cluster by now.
func (t *transport) sendDigest(own divergence.IndexDigest) {
	members, _ := t.driver.Node().Configuration()
	for slot, member := range members.Members {
		if peer := t.byPeer[member.ID]; peer != nil && members.AllMembers()>>slot&1 == 1 {
			peer.SendDigest(own)
		}
	}
}
