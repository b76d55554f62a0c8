package server

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// An addressBook knows where members are. The first of these that has an address counts:
//
//  1. latest: what the member's last handshake, or a later entry of the log, has said since this server started
//  2. Config.Peers, for the address for peers
//  3. logged: entries that were not known to be committed when this server started
//  4. the replicated state
//  5. the file of initial members
type addressBook struct {
	config         *Config
	state          *applier.Metadata
	initialMembers *initialMembers

	latest     map[raft.ID]peers.Addresses
	logged     map[raft.ID]loggedAddresses
	handshakes map[raft.ID]*peers.Handshake // the latest of each peer, and this server's own
	received   uint64                       // handshakes so far
	restarts   map[raft.ID]restarts         // that they have shown
}

// loggedAddresses are the addresses that an entry gives a member.
type loggedAddresses struct {
	peers.Addresses
	index raft.Index
}

func newAddressBook(c *Config, state *applier.Metadata, f *initialMembers) addressBook {
	return addressBook{
		config: c, state: state, initialMembers: f,
		latest: map[raft.ID]peers.Addresses{}, logged: map[raft.ID]loggedAddresses{},
		handshakes: map[raft.ID]*peers.Handshake{}, restarts: map[raft.ID]restarts{},
	}
}

// of returns the addresses of a member, empty if they are not known.
func (b *addressBook) of(id raft.ID) peers.Addresses {
	if latest, known := b.latest[id]; known {
		return latest
	}
	known := b.stored(id)
	if address := b.config.Peers[id]; address != "" {
		known.Peer = address
	}
	return known
}

// stored returns the addresses that are on this server's disk.
func (b *addressBook) stored(id raft.ID) peers.Addresses {
	if logged := b.logged[id]; logged.index > b.state.Applied {
		return logged.Addresses
	}
	if replicated, known := b.state.Addresses[id]; known {
		return replicated
	}
	return b.initialMembers.addressesOf(id)
}

// number gives a new handshake its number.
func (b *addressBook) number(h *peers.Handshake) {
	b.received++
	h.Sequence = b.received
}

// handshakeOf returns the latest handshake of a member, or nil.
func (b *addressBook) handshakeOf(m raft.Member) *peers.Handshake {
	if h := b.handshakes[m.ID]; h != nil && h.Identity.Self == m {
		return h
	}
	return nil
}

// isReplaced reports whether another incarnation of a peer is the member. The leader is always believed: a server that
// is catching up may still know its predecessor, and must answer it to learn more.
func isReplaced(n *raft.Node, peer raft.Member) bool {
	members, _ := n.Configuration()
	return peer != n.Leader() && members.Find(peer) == 0 &&
		slices.ContainsFunc(members.Members[:], func(other raft.Member) bool { return other.ID == peer.ID })
}

// addHandshake takes in what a peer has said about itself, unless another incarnation has replaced it.
func (t *transport) addHandshake(h *peers.Handshake) {
	self := h.Identity.Self
	if isReplaced(t.driver.Node(), self) {
		return
	}
	t.addresses.restarts[self.ID] = t.addresses.restarts[self.ID].after(t.addresses.handshakeOf(self), h, time.Now())
	t.addresses.handshakes[self.ID] = h
	t.onHandshake(self.ID)
	t.setAddresses(self.ID, h.Addresses)
	if link := t.byPeer[self.ID]; link != nil {
		link.PeerIsBack()
	}
}

// refreshAddresses applies the handshake of a connected peer again if it was ignored earlier, or if an entry of the log
// has overwritten its addresses since. Late messages of older connections change nothing.
func (t *transport) refreshAddresses(h *peers.Handshake) {
	id := h.Identity.Self.ID
	last := t.addresses.handshakes[id]
	if last == nil || h.Sequence > last.Sequence || h == last && h.Addresses != t.addresses.latest[id] {
		t.addHandshake(h)
	}
}

// setAddresses notes a member's latest addresses, and has the link to it use them.
func (t *transport) setAddresses(id raft.ID, to peers.Addresses) {
	t.addresses.latest[id] = to
	t.connected = false
	if peer := t.byPeer[id]; peer != nil {
		peer.SetAddress(to.Peer)
	}
}
