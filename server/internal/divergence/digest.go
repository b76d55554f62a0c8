package divergence

import (
	"encoding/binary"

	hash "github.com/driftless-raft/driftless/internal/digest"
	"github.com/driftless-raft/driftless/raft"
)

// A Digest sums up the commands that a state machine has applied, and its responses, since the entry that put cluster
// version 2 in force. Servers that have applied the same entries have the same digest. It is stored in snapshots and
// sent to peers, so the way to compute it never changes.
type Digest struct {
	Commands  uint64 // with their indexes
	Responses uint64 // they differ if the program's state does
	State     uint64 // of a statemachine.Digester, or 0
}

// digestBytes is the length of a digest in frames, and StoredBytes in snapshots, which don't need the digest of the
// state.
const (
	digestBytes = StoredBytes + 8
	StoredBytes = 16
)

// Add takes in a command and its response.
func (d *Digest) Add(index raft.Index, command, response []byte) {
	d.Commands = hash.Mix(hash.Mix(d.Commands, uint64(index)), hash.Of(command))
	d.Responses = hash.Mix(d.Responses, hash.Of(response))
}

// EncodeStored appends the part that snapshots hold.
func (d *Digest) EncodeStored(into []byte) []byte {
	into = binary.LittleEndian.AppendUint64(into, d.Commands)
	return binary.LittleEndian.AppendUint64(into, d.Responses)
}

// DecodeStored reads the part that snapshots hold.
func DecodeStored(from []byte) Digest {
	return Digest{Commands: binary.LittleEndian.Uint64(from), Responses: binary.LittleEndian.Uint64(from[8:])}
}

const (
	// recentDigests is the number of latest indexes whose digests are kept. Of earlier ones, sparseDigests multiples of
	// recentDigests are kept.
	recentDigests = 1 << 10
	sparseDigests = 1 << 10
)

// A digestHistory holds the digests of indexes that peers may ask about: of all recent ones, because on a quiet cluster
// peers compare the last entry, and of some earlier ones for peers that lag under load.
type digestHistory struct {
	first, last raft.Index // last is 0 if there is none
	recent      [recentDigests]Digest
	sparse      [sparseDigests]Digest
}

// add notes the digest after an entry. It is the next one, or the first one after a snapshot.
func (h *digestHistory) add(index raft.Index, d Digest) {
	if h.last == 0 || index != h.last+1 {
		h.first = index
	}
	h.last = index
	h.recent[index%recentDigests] = d
	if index%recentDigests == 0 {
		h.sparse[index/recentDigests%sparseDigests] = d
	}
}

// at returns the digest after an entry, if it is known.
func (h *digestHistory) at(index raft.Index) (Digest, bool) {
	switch {
	case index < h.first || index > h.last || h.last == 0:
		return Digest{}, false
	case h.last-index < recentDigests:
		return h.recent[index%recentDigests], true
	case index%recentDigests == 0 && h.last/recentDigests-index/recentDigests < sparseDigests:
		return h.sparse[index/recentDigests%sparseDigests], true
	}
	return Digest{}, false
}

// nextToSend returns an index whose digest peers can compare soon: usually the last one, but under load a multiple of
// recentDigests, which peers far behind or ahead know too.
func (h *digestHistory) nextToSend(lastSent raft.Index) raft.Index {
	if even := h.last - h.last%recentDigests; h.last >= lastSent+recentDigests && even >= h.first {
		return even
	}
	return h.last
}
