package server

import (
	"slices"

	"github.com/driftless-raft/driftless/raft"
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
	state          *replicatedState
	initialMembers *initialMembers

	latest     map[raft.ID]addresses
	logged     map[raft.ID]loggedAddresses
	handshakes map[raft.ID]*handshake // the latest of each peer, and this server's own
	received   uint64                 // handshakes so far
}

// loggedAddresses are the addresses that an entry gives a member.
type loggedAddresses struct {
	addresses
	index raft.Index
}

func newAddressBook(c *Config, state *replicatedState, f *initialMembers) addressBook {
	return addressBook{
		config: c, state: state, initialMembers: f,
		latest: map[raft.ID]addresses{}, logged: map[raft.ID]loggedAddresses{}, handshakes: map[raft.ID]*handshake{},
	}
}

// of returns the addresses of a member, empty if they are not known.
func (b *addressBook) of(id raft.ID) addresses {
	if latest, known := b.latest[id]; known {
		return latest
	}
	known := b.stored(id)
	if address := b.config.Peers[id]; address != "" {
		known.peer = address
	}
	return known
}

// stored returns the addresses that are on this server's disk.
func (b *addressBook) stored(id raft.ID) addresses {
	if logged := b.logged[id]; logged.index > b.state.applied {
		return logged.addresses
	}
	if replicated, known := b.state.addresses[id]; known {
		return replicated
	}
	return b.initialMembers.addressesOf(id)
}

// number gives a new handshake its number.
func (b *addressBook) number(h *handshake) {
	b.received++
	h.sequence = b.received
}

// handshakeOf returns the latest handshake of a member, or nil.
func (b *addressBook) handshakeOf(m raft.Member) *handshake {
	if h := b.handshakes[m.ID]; h != nil && h.identity.Self == m {
		return h
	}
	return nil
}

// readLoggedMetadata reads addresses and cluster versions from entries that may be uncommitted. After a start only entries from before the
// last election are known to be committed, and servers that have all restarted must find each other to commit more.
func (m *mainLoop) readLoggedMetadata() {
	for index := m.driver.Node().Commit() + 1; index <= m.stored.Last; {
		count := m.log.Entries(index, m.stored.Last, chunkBytes, m.entries[:])
		for i := range m.entries[:count] {
			if id, a, valid := decodeAddressCommand(m.entries[i].Data); valid && m.entries[i].Kind == raft.Command {
				m.addresses.logged[id] = loggedAddresses{a, m.entries[i].Index}
			}
			if version, valid := decodeClusterVersionCommand(m.entries[i].Data); valid && m.entries[i].Kind == raft.Command {
				m.loggedClusterVersion = loggedClusterVersion{version, m.entries[i].Index}
			}
		}
		index += raft.Index(max(count, 1)) // 0: the data of this entry is lost
	}
}

// addHandshake takes in what a peer has said about itself, unless another incarnation has replaced it. The leader is
// always believed: a server that is catching up may still know its predecessor, and must answer it to learn more.
func (m *mainLoop) addHandshake(h *handshake) {
	self := h.identity.Self
	members, _ := m.driver.Node().Configuration()
	replaced := members.Find(self) == 0 && slices.ContainsFunc(members.Members[:], func(other raft.Member) bool { return other.ID == self.ID })
	if replaced && self != m.driver.Node().Leader() {
		return
	}
	m.addresses.handshakes[self.ID] = h
	delete(m.metadata.addresses, self.ID)
	m.setAddresses(self.ID, h.addresses)
}

// refreshAddresses applies the handshake of a connected peer again if it was ignored earlier, or if an entry of the log
// has overwritten its addresses since. Late messages of older connections change nothing.
func (m *mainLoop) refreshAddresses(h *handshake) {
	id := h.identity.Self.ID
	if last := m.addresses.handshakes[id]; last == nil || h.sequence > last.sequence || h == last && h.addresses != m.addresses.latest[id] {
		m.addHandshake(h)
	}
}

// setAddresses notes a member's latest addresses, and has the link to it use them.
func (m *mainLoop) setAddresses(id raft.ID, to addresses) {
	m.addresses.latest[id] = to
	m.transport.connected = false
	if peer := m.transport.byPeer[id]; peer != nil {
		peer.setAddress(to.peer)
	}
}
