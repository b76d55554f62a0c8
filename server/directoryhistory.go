package server

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/oldcopy"
	"github.com/driftless-raft/driftless/raft"
)

// maxBoots is how many starts of a server its history holds.
const maxBoots = 256

// A directoryHistory holds the contents of datadir.History, and what is not written yet. An oldCopyCheck compares it with
// what peers remember.
type directoryHistory struct {
	logger   *slog.Logger
	identity raft.Identity
	begun    bool // the present boot is in the file

	writing sync.Mutex // locked while the file is written
	file    directoryHistoryFile
	written []byte // the history in the file
	failed  bool   // the last write has failed

	committed atomic.Uint64 // the last committed entry that was ever durable here
	disputed  atomic.Uint64 // see recordDispute

	mutex   sync.Mutex
	own     oldcopy.History      // as in the file
	found   map[uint64]storedEnd // by the number of a boot
	refused string               // why a peer has refused this directory; empty: none has
	peers   map[raft.Member]*peerDirectory
}

// A peerDirectory is what this server remembers of a peer's data directory.
type peerDirectory struct {
	generation oldcopy.Generation // guarded by directoryHistory.mutex
	bootID     atomic.Uint64      // of the generation
	term       atomic.Uint64
	index      atomic.Uint64
}

// storedHistory is the format of a history in the file.
type storedHistory struct {
	Cluster     uint64       `json:"cluster"`
	ID          raft.ID      `json:"id"`
	Incarnation uint32       `json:"incarnation"`
	Count       uint64       `json:"count"`
	Boots       []storedBoot `json:"runs"` // the file calls a boot a run
	Committed   raft.Index   `json:"committed,omitempty"`
	Disputed    raft.Index   `json:"disputed,omitempty"`
	Refused     string       `json:"refused,omitempty"`
	Peers       []storedPeer `json:"peers,omitempty"`
}

func (s *storedHistory) identity() raft.Identity {
	return raft.Identity{Cluster: s.Cluster, Self: raft.Member{ID: s.ID, Incarnation: s.Incarnation}}
}

type storedBoot struct {
	Number uint64    `json:"number"`
	From   uint64    `json:"from"`
	Found  storedEnd `json:"found,omitzero"`
}

// A storedEnd is the term, and the index after the last entry, that a boot has found in the log. Zero: that is not known.
type storedEnd struct {
	Term raft.Term  `json:"term"`
	Next raft.Index `json:"next"`
}

type storedPeer struct {
	ID          raft.ID    `json:"id"`
	Incarnation uint32     `json:"incarnation"`
	BootID      uint64     `json:"run,omitempty"`
	Count       uint64     `json:"count,omitempty"`
	Term        raft.Term  `json:"term,omitempty"`
	Index       raft.Index `json:"index,omitempty"`
}

// open reads the file, if there is one for this identity. Directories of programs up to 0.6.0 have none. Peers that are
// no longer members are dropped.
func (h *directoryHistory) open(directory *datadir.Directory, c *Config, identity *raft.Identity, members *raft.Configuration) {
	h.file, h.logger, h.identity = directoryHistoryFile{directory: directory}, c.Logger, *identity
	h.own, h.peers = oldcopy.History{Boots: make([]oldcopy.Boot, 0, maxBoots)}, map[raft.Member]*peerDirectory{}
	h.found = map[uint64]storedEnd{}
	stored, err := h.file.load(directory)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil {
		h.logger.Warn("the history of this directory can't be read", "file", datadir.History, "error", err)
		return
	}
	if stored.identity() != *identity {
		return // it was left by an earlier member
	}
	h.refused, h.own.Count = stored.Refused, stored.Count
	h.committed.Store(uint64(stored.Committed))
	h.disputed.Store(uint64(stored.Disputed))
	for _, boot := range stored.Boots[max(0, len(stored.Boots)-maxBoots):] {
		h.own.Boots = append(h.own.Boots, oldcopy.Boot{Number: boot.Number, From: boot.From})
		h.found[boot.Number] = boot.Found
	}
	for _, p := range stored.Peers {
		if member := (raft.Member{ID: p.ID, Incarnation: p.Incarnation}); members.Find(member) != 0 {
			peer := h.peer(member)
			peer.generation = oldcopy.Generation{BootID: p.BootID, Count: p.Count}
			peer.bootID.Store(p.BootID)
			peer.term.Store(uint64(p.Term))
			peer.index.Store(uint64(p.Index))
		}
	}
}

// peer returns what is remembered of a peer's directory.
func (h *directoryHistory) peer(member raft.Member) *peerDirectory {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	peer := h.peers[member]
	if peer == nil {
		peer = new(peerDirectory)
		h.peers[member] = peer
	}
	return peer
}

// recordOf returns what a peer learns about its directory from the reply to its handshake.
func (h *directoryHistory) recordOf(peer *peerDirectory) oldcopy.PeerRecord {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	return peer.record()
}

// record reads the index first, so that the term is at least the one in which the peer has acknowledged it. The caller holds
// directoryHistory.mutex.
func (p *peerDirectory) record() oldcopy.PeerRecord {
	index := raft.Index(p.index.Load())
	return oldcopy.PeerRecord{Generation: p.generation, Term: raft.Term(p.term.Load()), Index: index}
}

// generation returns the present generation, which is in the file.
func (h *directoryHistory) generation() oldcopy.Generation {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	return h.own.Generation()
}

// older reports whether this directory is in an older state than a peer remembers.
func (h *directoryHistory) older(m oldcopy.PeerRecord, term raft.Term, last raft.Index) bool {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	return h.own.Older(m, term, last)
}

// noteFound stores what the present boot has found in the log. The boot must be in the file before it has sent anything: otherwise
// peers take its acknowledgements for those of the previous one.
func (h *directoryHistory) noteFound(term raft.Term, last raft.Index) {
	h.mutex.Lock()
	h.found[h.own.Generation().BootID] = storedEnd{term, last + 1}
	h.mutex.Unlock()
	_ = h.save() // if it fails, the next write has it
}

// lackedAtLaterBoot returns what a boot has found, if that was less than a peer remembers of an earlier one. The log may have
// grown since, with other entries.
func (h *directoryHistory) lackedAtLaterBoot(m oldcopy.PeerRecord) (found storedEnd, lacked bool) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if m.Generation.Count == 0 { // see forgetCount
		return storedEnd{}, false
	}
	isLater := false
	for _, boot := range h.own.Boots {
		if found = h.found[boot.Number]; isLater && found.Next != 0 && (m.Term > found.Term || m.Index >= found.Next) {
			return found, true
		}
		isLater = isLater || boot.Number == m.Generation.BootID
	}
	return storedEnd{}, false
}

// advance replaces the generation by a later one. If that can't be written, nothing changes.
func (h *directoryHistory) advance() error {
	h.writing.Lock()
	defer h.writing.Unlock()
	h.mutex.Lock()
	next := oldcopy.History{Boots: append(make([]oldcopy.Boot, 0, maxBoots), h.own.Boots...), Count: h.own.Count}
	h.mutex.Unlock()
	if h.begun {
		next.Advance()
	} else {
		next.Start(rand.Uint64() | 1)
	}
	if err := h.write(&next); err != nil {
		return err
	}
	h.begun = true
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.own = next
	return nil
}

// refuse stores why this directory is refused, so that every later start fails as well.
func (h *directoryHistory) refuse(why string) {
	h.mutex.Lock()
	h.refused = why
	h.mutex.Unlock()
	_ = h.save() // if it fails, a peer will refuse the directory again
}

// save writes the file if anything has changed.
func (h *directoryHistory) save() error {
	h.writing.Lock()
	defer h.writing.Unlock()
	h.mutex.Lock()
	own := h.own
	h.mutex.Unlock()
	return h.write(&own)
}

// write stores the history. If that fails, the server continues.
func (h *directoryHistory) write(own *oldcopy.History) error {
	text, err := json.Marshal(h.stored(own))
	if err == nil && bytes.Equal(text, h.written) {
		return nil
	}
	if err == nil {
		err = h.file.write(text)
	}
	if err != nil {
		if !h.failed {
			h.logger.Warn("the history of this directory can't be written", "file", datadir.History, "error", err)
		}
		h.failed = true
		return fmt.Errorf("%s can't be written: %w", datadir.History, err)
	}
	h.written, h.failed = text, false
	return nil
}

// stored returns what the file is to hold.
func (h *directoryHistory) stored(own *oldcopy.History) *storedHistory {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	self := h.identity.Self
	s := &storedHistory{Cluster: h.identity.Cluster, ID: self.ID, Incarnation: self.Incarnation, Count: own.Count, Refused: h.refused}
	s.Committed, s.Disputed = raft.Index(h.committed.Load()), raft.Index(h.disputed.Load())
	for _, boot := range own.Boots {
		s.Boots = append(s.Boots, storedBoot{boot.Number, boot.From, h.found[boot.Number]})
	}
	for member, peer := range h.peers {
		r := peer.record()
		s.Peers = append(s.Peers, storedPeer{
			ID: member.ID, Incarnation: member.Incarnation, BootID: r.Generation.BootID, Count: r.Generation.Count, Term: r.Term, Index: r.Index,
		})
	}
	slices.SortFunc(s.Peers, func(a, b storedPeer) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Incarnation, b.Incarnation))
	})
	return s
}

// acceptHandshake is updatePeer for a new connection. If another copy of the peer's directory has acknowledged something
// since the peer was told what is remembered, the peer may lack that, and must repeat the handshake.
func (h *directoryHistory) acceptHandshake(from *handshake) (isLater bool, err error) {
	now, bootID := h.recordOf(from.directory), from.info.generation.BootID
	if bootID != 0 && bootID != now.Generation.BootID && (now.Term > from.reportedRecord.Term || now.Index > from.reportedRecord.Index) {
		return false, errRestartedSince
	}
	return h.updatePeer(from.directory, &from.info)
}

// updatePeer takes in what a peer says about its directory, and reports whether the directory has a later generation now. It
// returns an error if another copy of the directory was heard from since the peer's handshake.
func (h *directoryHistory) updatePeer(peer *peerDirectory, reported *peerInfo) (isLater bool, err error) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	isLater, refused := peer.generation.Observe(reported.generation)
	if refused {
		return false, errRestartedSince
	}
	peer.acknowledge(reported.index)
	peer.bootID.Store(peer.generation.BootID)
	return isLater, nil
}

// forgetCount notes that a peer runs a program without generations, as after a downgrade. What it acknowledges from now on is
// not of the remembered boot, and boots that this server has missed need not have found it.
func (h *directoryHistory) forgetCount(peer *peerDirectory) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	peer.generation.Count = 0
}

// errRestartedSince: only the latest boot of a server counts, be it a restart or a copy.
var errRestartedSince = errors.New("this server has been started again since, from the same data directory or a copy of it")

// acknowledge notes a committed entry that the peer has.
func (p *peerDirectory) acknowledge(index raft.Index) { raiseTo(&p.index, uint64(index)) }

// observeTerm notes the term of a message that the peer has sent.
func (p *peerDirectory) observeTerm(m *raft.Message) {
	raiseTo(&p.term, uint64(oldcopy.StoredTerm(m)))
}

func raiseTo(value *atomic.Uint64, to uint64) {
	for now := value.Load(); now < to && !value.CompareAndSwap(now, to); now = value.Load() {
	}
}
