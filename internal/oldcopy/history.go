package oldcopy

import "github.com/driftless-raft/driftless/raft"

// A Generation is the version number of a whole store. A copy taken earlier has a lower one.
type Generation struct {
	BootID uint64 // a random number, drawn at each start of the server; 0: there is no generation
	Count  uint64 // rises at each start, and regularly while the store is written
}

// Observe updates the remembered generation m with a peer's current generation. If the current generation is later, the
// caller must make it durable before relying on the peer. The peer is refused if another of its boots, perhaps on a
// copy of its store, has been seen since.
func (m *Generation) Observe(now Generation) (later, refused bool) {
	switch {
	case now.BootID == 0:
		return false, false
	case now.Count > m.Count:
		*m = now
		return true, false
	}
	return false, now.BootID != m.BootID
}

// A Boot lasts from a start of the server process, or of the board, until the next one.
type Boot struct {
	Number uint64 // random
	From   uint64 // From is the count of the boot's first generation.
}

// A History lists the recent boots of a store.
type History struct {
	// Boots are the latest, the newest last. The capacity bounds how many are kept, and must not be zero.
	Boots []Boot
	Count uint64
}

// Start begins a boot with a random number that is not zero.
func (h *History) Start(number uint64) {
	h.Count++
	if len(h.Boots) == cap(h.Boots) {
		copy(h.Boots, h.Boots[1:])
	} else {
		h.Boots = h.Boots[:len(h.Boots)+1]
	}
	h.Boots[len(h.Boots)-1] = Boot{Number: number, From: h.Count}
}

// Advance makes later states of the store differ from copies that were taken before.
func (h *History) Advance() { h.Count++ }

// Generation returns the current generation.
func (h *History) Generation() Generation {
	if len(h.Boots) == 0 {
		return Generation{}
	}
	return Generation{BootID: h.Boots[len(h.Boots)-1].Number, Count: h.Count}
}

// A PeerRecord is what a server knows of a peer's store.
type PeerRecord struct {
	Generation Generation
	Term       raft.Term  // the highest term that the peer has sent
	Index      raft.Index // the last committed entry that the peer has acknowledged
}

// StoredTerm returns a term that a message's sender has made durable. It is 0
// for pre-votes, which carry a future term.
func StoredTerm(m *raft.Message) raft.Term {
	if m.Kind == raft.PreVote || m.Kind == raft.PreVoteReply {
		return 0
	}
	return m.Term
}

// Older reports whether the store is in an older state than a peer's record m shows. term and last are the store's own
// term and last index. In an intact store, the term never falls and committed entries are never lost.
func (h *History) Older(m PeerRecord, term raft.Term, last raft.Index) bool {
	return m.Term > term || m.Index > last || m.Generation.BootID != 0 && !h.includes(m.Generation)
}

// includes reports whether a generation belongs to this store's history. A copy that was started has a boot of its own,
// and so lacks the later generations of the original, however far the copy advances.
func (h *History) includes(m Generation) bool {
	until := h.Count
	for i := len(h.Boots) - 1; i >= 0; i-- {
		boot := &h.Boots[i]
		if boot.Number == m.BootID {
			return m.Count <= until
		}
		until = min(until, boot.From-1) // an element that holds no boot yet changes nothing
	}
	// The generation may belong to a boot that was dropped from a full history.
	return len(h.Boots) == cap(h.Boots) && m.Count <= until
}
