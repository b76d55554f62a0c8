package embedded

import (
	"unsafe"

	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

// A HistoryStore stores a short history of a node's starts, with which the cluster detects that the node's flash was
// restored from an old copy. The history must be in the same flash as the log, so that any copy includes both. The log
// storage must be synchronous, which means that every write is durable when it returns. The type nor.Log implements
// HistoryStore.
type HistoryStore interface {
	// Sequence returns a number that increases with each start, and regularly as the log is written.
	Sequence() uint64
	// ReadUserData copies the data of the last durable WriteUserData to into, and reports whether there is any. It must
	// leave the rest of into unchanged.
	ReadUserData(into []byte) bool
	// WriteUserData durably replaces the stored data with state, which is at most [HistoryBytes] long. If the write
	// fails, the Durable method of the [Store] must report a failure.
	WriteUserData(state []byte)
}

// HistoryBytes is the maximum length of the data that a [HistoryStore] must hold.
const HistoryBytes = uint32(unsafe.Sizeof(storedHistory{}))

// A storedHistory holds the history of this store and the known state of the peers'
// stores. It is stored in memory layout, so every field has the same size
// on all machines.
type storedHistory struct {
	outdated uint64 // nonzero once a peer has shown that this store is an old copy
	boots    [8]oldcopy.Boot
	peers    [raft.MaxMembers]peerStore // by slot
}

type peerStore struct {
	member raft.Member
	oldcopy.PeerRecord
}

// An oldCopyCheck detects that the node's store was replaced by an old copy.
// Peers remember the store's boot, term and commit index. They drop messages
// from a later boot until it has checked itself against those values. The node
// asks them during its first election timeout, when the core grants no votes.
type oldCopyCheck struct {
	own         oldcopy.History    // this store's history, which is empty without a HistoryStore
	claimed     oldcopy.PeerRecord // this store's state as last sent to the peers
	term        raft.Term          // the store's term when this boot began
	last        raft.Index         // the store's last index when this boot began
	startupEnds raft.Instant       // until then, claims repeat every heartbeat
	claimAt     raft.Instant       // earliest time of the next claim
}

// beginBoot begins a boot of the store. It returns false if the store was found to be outdated before.
// Inlining would cost 92 bytes of flash.
//
//go:noinline
func (n *Node) beginBoot() bool {
	p, core, store := &n.oldCopyCheck, n.driver.Node(), n.deps.HistoryStore
	*p, n.history = oldCopyCheck{}, storedHistory{}
	n.deps.Store.Stored(&n.stored)
	if store == nil {
		return true
	}
	if !store.ReadUserData(unsafe.Slice((*byte)(unsafe.Pointer(&n.history)), HistoryBytes)) {
		n.history = storedHistory{} // corrupt bytes may have been read
	}
	if n.history.outdated != 0 {
		n.stopOutdated()
		return false
	}
	p.own.Boots = n.history.boots[:]
	p.own.Count = max(store.Sequence(), n.history.boots[len(n.history.boots)-1].From)
	p.own.Start(uint64(n.deps.Clock.Jitter(1<<32-1)) + 1)
	p.claimed.Generation = p.own.Generation()
	n.saveHistory()
	p.term, p.last = core.Term(), core.Last()
	p.startupEnds = n.deps.Clock.Now() + raft.Instant(n.settings.ElectionTimeout)
	return true
}

// saveHistory makes the state durable, without the zeros at its end.
func (n *Node) saveHistory() {
	if n.deps.HistoryStore == nil {
		return
	}
	bytes := unsafe.Slice((*byte)(unsafe.Pointer(&n.history)), HistoryBytes)
	for bytes[len(bytes)-1] == 0 {
		bytes = bytes[:len(bytes)-1]
	}
	n.deps.HistoryStore.WriteUserData(bytes)
}

// stopOutdated stops a node whose store is outdated. Restarts do not undo
// this.
func (n *Node) stopOutdated() {
	n.history.outdated = 1
	n.saveHistory()
	n.stop(StoreOutdated)
	n.refuse(0, StoreOutdated)
}

// advanceGeneration advances the store's generation when the log reaches a new sector, and
// sends changes to the peers. It returns its next deadline.
//
//go:noinline
func (n *Node) advanceGeneration(now raft.Instant) raft.Instant {
	p, core := &n.oldCopyCheck, n.driver.Node()
	if n.deps.HistoryStore == nil || now >= p.startupEnds && p.claimed.Index == core.Commit() {
		return Never
	}
	if now < p.claimAt {
		return p.claimAt
	}
	if sequence := n.deps.HistoryStore.Sequence(); sequence > p.own.Count {
		stores := sequence/storeEvery != p.own.Count/storeEvery
		p.own.Count = sequence
		if stores {
			n.saveHistory()
		}
	}
	p.claimed.Generation.Count, p.claimed.Term, p.claimed.Index = p.own.Count, core.Term(), core.Commit()
	p.claimAt = now + claimInterval
	if now < p.startupEnds {
		p.claimAt = now + raft.Instant(n.settings.Heartbeat)
	}
	configuration, _ := core.Configuration()
	for slot := range configuration.Members {
		if member := &configuration.Members[slot]; member.ID != 0 && *member != n.stored.Identity.Self {
			n.sendPeerRecord(wire.OldCopyCheck, *member, &p.claimed, 0)
		}
	}
	return p.claimAt
}

const (
	// claimInterval is the minimum time between updates to the peers.
	claimInterval = 1_000_000_000
	// storeEvery is the number of log sectors between saves of the peers'
	// state. The generation of a peer's new boot is saved at once.
	storeEvery = 4
)

// sendPeerRecord sends this store's state (a claim), or in reply what is remembered of the peer's.
func (n *Node) sendPeerRecord(kind raft.MessageKind, to raft.Member, store *oldcopy.PeerRecord, remembered raft.Instant) {
	if _, failure := n.deps.Store.Durable(); failure != raft.OK {
		// The boot, the term or the committed entries may not be durable. If peers recorded them, the store would look
		// like an old copy after a restart.
		return
	}
	m := &n.frame.Message
	*m = raft.Message{}
	m.Kind, m.Offset = kind, uint64(remembered)
	m.Round, m.Stamp, m.Term, m.Commit = store.Generation.BootID, raft.Instant(store.Generation.Count), store.Term, store.Index
	n.sendAs(&n.stored.Identity, to)
}

// acceptsSender records the received message's information about stores, and reports
// whether the core should see the message. The sender's boot must be known, so
// a sender with an old copy finds out before it can affect the core.
//
//go:noinline
func (n *Node) acceptsSender(bootID uint32, ofStores bool) bool {
	m, self := &n.frame.Message, &n.stored.Identity
	if m.Cluster != self.Cluster || m.To != self.Self {
		return !ofStores // The core rejects a misaddressed Raft message, with a reason.
	}
	if m.Kind == wire.OldCopyCheckReply {
		n.comparePeerRecord(m)
		return false
	}
	p := n.peer(m.From)
	if p == nil { // The sender is not a member, so its vote does not count here.
		return !ofStores
	}
	if bootID != 0 && uint64(bootID) != p.Generation.BootID {
		if !ofStores || m.Offset != p.Generation.Count || uint64(m.Stamp) <= p.Generation.Count {
			n.sendPeerRecord(wire.OldCopyCheckReply, m.From, &p.PeerRecord, 0)
			return false
		}
		p.Generation = oldcopy.Generation{BootID: uint64(bootID), Count: uint64(m.Stamp)}
		n.saveHistory()
	}
	if ofStores {
		p.Generation.Count = max(p.Generation.Count, uint64(m.Stamp))
	}
	if m.Kind != raft.PreVote && m.Kind != raft.PreVoteReply { // oldcopy.StoredTerm, inlined to save 144 bytes of flash
		p.Term = max(p.Term, m.Term)
	}
	p.Index = max(p.Index, m.Commit)
	// A forced message, as in a leadership transfer, could make this board vote before its check has ended.
	return !ofStores && (!m.Force || n.deps.Clock.Now() >= n.oldCopyCheck.startupEnds)
}

// comparePeerRecord compares this store with a peer's record of it. The node stops
// if the store is older, and otherwise confirms with a claim.
func (n *Node) comparePeerRecord(m *raft.Message) {
	recalled := oldcopy.PeerRecord{Generation: oldcopy.Generation{BootID: m.Round, Count: uint64(m.Stamp)}, Term: m.Term, Index: m.Commit}
	switch {
	case recalled.Generation.BootID == n.oldCopyCheck.claimed.Generation.BootID: // the peer already knows this boot
	case n.oldCopyCheck.own.Older(recalled, n.oldCopyCheck.term, n.oldCopyCheck.last):
		n.stopOutdated()
	default:
		n.sendPeerRecord(wire.OldCopyCheck, m.From, &n.oldCopyCheck.claimed, m.Stamp)
	}
}

// explainDivergence reports an old copy as the cause if the core has just stopped because of one. The leader's
// heartbeat often arrives before any peer's record of this store, and a stopped node can't ask for a record. But a
// heartbeat commits only entries that this member has acknowledged, so a commit index beyond the log proves that the
// store is an old copy.
func (n *Node) explainDivergence() {
	m, core := &n.frame.Message, n.driver.Node()
	if n.deps.HistoryStore != nil && core.Stopped() == raft.Diverged && m.Kind == raft.Heartbeat && m.Commit > core.Last() {
		n.stopOutdated()
	}
}

// peer returns the known state of a member's store, or nil for a non-member.
func (n *Node) peer(m raft.Member) *peerStore {
	configuration, _ := n.driver.Node().Configuration()
	for slot := range configuration.Members {
		if configuration.Members[slot] != m {
			continue
		}
		p := &n.history.peers[slot]
		if p.member != m {
			*p = peerStore{member: m}
		}
		return p
	}
	return nil
}
