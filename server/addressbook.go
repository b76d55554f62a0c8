package server

import (
	"slices"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/applier"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// An addressBook knows the addresses of the members. Members can move, and a server may have to reach them before it
// has applied the entries that say so. The book therefore combines five sources, and uses the first source that knows a
// member:
//
//  1. latest: what the member's last handshake, a later log entry or [Server.Locate] has said since this server started
//  2. [Config.Peers], which has only the address for peers and not the address for clients
//  3. logged: the entries that were not known to be committed when this server started
//  4. the replicated state
//  5. the file of initial members
type addressBook struct {
	config         *Config
	state          *applier.Metadata
	initialMembers *initialMembers

	latest     map[raft.ID]peers.Addresses
	logged     map[raft.ID]loggedAddresses
	handshakes map[raft.ID]*peers.Handshake // This has each peer's latest handshake, and this server's own.
	received   uint64                       // This counts the handshakes that have arrived.
	restarts   map[raft.ID]restarts         // These are the restarts that the handshakes have revealed.
}

// loggedAddresses are the addresses that a log entry gives a member, with the index of that entry.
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

// of returns the addresses of a member, which are empty if they are not known.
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

// stored returns a member's addresses according to this server's disk alone, which is sources 3 to 5.
func (b *addressBook) stored(id raft.ID) peers.Addresses {
	if logged := b.logged[id]; logged.index > b.state.Applied {
		return logged.Addresses
	}
	if replicated, known := b.state.Addresses[id]; known {
		return replicated
	}
	return b.initialMembers.addressesOf(id)
}

// number gives a new handshake its sequence number, so that an older connection can be told from a newer connection.
func (b *addressBook) number(h *peers.Handshake) {
	b.received++
	h.Sequence = b.received
}

// handshakeOf returns the latest handshake of a member. It returns nil if there is no handshake, or if the latest
// handshake under that ID came from another incarnation.
func (b *addressBook) handshakeOf(m raft.Member) *peers.Handshake {
	if h := b.handshakes[m.ID]; h != nil && h.Identity.Self == m {
		return h
	}
	return nil
}

// isReplaced reports whether the configuration lists another incarnation in place of a peer. The leader never counts as
// replaced: a server that is catching up may still list the leader's predecessor, and must respond to the leader to
// learn the newer configuration.
func isReplaced(n *raft.Node, peer raft.Member) bool {
	members, _ := n.Configuration()
	return peer != n.Leader() && members.Find(peer) == 0 &&
		slices.ContainsFunc(members.Members[:], func(other raft.Member) bool { return other.ID == peer.ID })
}

// addHandshake records what a peer has said about itself, unless another incarnation has replaced that peer.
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

// refreshAddresses is called with the handshake of the connection on which a message has arrived. It applies the
// handshake again if the handshake was ignored earlier, or if a log entry has overwritten its addresses since. Late
// messages from older connections change nothing.
func (t *transport) refreshAddresses(h *peers.Handshake) {
	id := h.Identity.Self.ID
	last := t.addresses.handshakes[id]
	if last == nil || h.Sequence > last.Sequence || h == last && h.Addresses != t.addresses.latest[id] {
		t.addHandshake(h)
	}
}

// setAddresses records a member's latest addresses, and redirects the link to that member.
func (t *transport) setAddresses(id raft.ID, to peers.Addresses) {
	t.addresses.latest[id] = to
	t.connected = false
	if peer := t.byPeer[id]; peer != nil {
		peer.SetAddress(to.Peer)
	}
}
