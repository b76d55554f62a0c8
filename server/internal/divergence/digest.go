package divergence

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/internal/checksum"
	"github.com/driftless-raft/driftless/raft"
)

// A Digest is a hash of the commands that a state machine has applied, and of its responses, since the entry that
// raised the feature level to 2. Servers that have applied the same entries should have the same digest. Digests are
// stored in snapshots and sent to peers, so the way to compute them must never change.
type Digest struct {
	// Commands is a running hash of the commands and their indexes.
	Commands uint64
	// Responses is a running hash of the responses, which reveal differences in the state that the commands have read.
	Responses uint64
	// State is the state machine's own hash of its state if it is a statemachine.Digester, and otherwise 0.
	State uint64
	// Executed is a sum over the responses that the state machine has given in this process. It has no fixed start, and
	// is neither stored nor sent: the difference between its values at two indexes is [Recent.Responses].
	Executed uint64
}

// Recent covers responses that the sender's present process has computed. [Digest.Responses] can't do that, because it
// is carried along in snapshots: once an upgrade has reworded a response, it differs forever.
type Recent struct {
	// Build identifies the code that has computed the responses, or is 0 if that is unknown. It includes the
	// executable, because an application need not raise any version number when it rewords a response.
	Build uint64
	// Since is the entry after which the responses are covered. Servers of one build adopt the highest Since among
	// them, which is where the last of them has started or loaded a snapshot.
	Since raft.Index
	// Responses is a hash of the responses after Since.
	Responses uint64
	// Hash is the latest hash of the sender's whole state, which it has computed after the entry HashedAt. Both are 0
	// unless the state machine is of package typed. Such a hash costs too much to compute after each entry.
	HashedAt raft.Index
	Hash     uint64
}

// covers reports whether both servers must have the same Responses at one index.
func (r *Recent) covers(other *Recent) bool {
	return r.Build != 0 && r.Build == other.Build && r.Since == other.Since
}

// digestBytes is the length of a digest in a frame, and StoredBytes is its length in a snapshot. A snapshot omits
// [Digest.State], which the state machine computes again after loading.
const (
	digestBytes = StoredBytes + 8
	StoredBytes = 16
)

// Add mixes an applied command and its response into the digest. It leaves State to the caller. isExecuted is false if
// the response comes from a table of sessions, where an earlier build may have stored it.
func (d *Digest) Add(index raft.Index, command, response []byte, isExecuted bool) {
	d.Commands = checksum.Mix(checksum.Mix(d.Commands, uint64(index)), checksum.Digest(command))
	of := checksum.Digest(response)
	d.Responses = checksum.Mix(d.Responses, of)
	if isExecuted {
		d.Executed += checksum.Mix(uint64(index), of)
	}
}

// EncodeStored appends the [StoredBytes] bytes of the digest that a snapshot holds.
func (d *Digest) EncodeStored(into []byte) []byte {
	into = binary.LittleEndian.AppendUint64(into, d.Commands)
	return binary.LittleEndian.AppendUint64(into, d.Responses)
}

// DecodeStored decodes what [Digest.EncodeStored] has written. from must be at least [StoredBytes] long.
func DecodeStored(from []byte) Digest {
	return Digest{Commands: binary.LittleEndian.Uint64(from), Responses: binary.LittleEndian.Uint64(from[8:])}
}

const (
	// recentDigests is how many of the latest indexes have their digests kept. Among earlier indexes, only the latest
	// sparseDigests multiples of recentDigests are kept.
	recentDigests = 1 << 10
	sparseDigests = 1 << 10
)

// A digestHistory holds this server's digests at the indexes for which peers may send theirs. It has all recent
// indexes, because on a quiet cluster peers compare the last entry. It also has some earlier indexes, for peers that
// lag under load.
type digestHistory struct {
	// first and last are the range of indexes that were added without a gap. last is 0 while the history is empty.
	first, last raft.Index
	recent      [recentDigests]Digest
	sparse      [sparseDigests]Digest
}

// add records the digest at an index. If the index does not follow the previous one, as after a snapshot, the earlier
// digests are forgotten.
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

// rememberedFrom returns index if its digest is known, and otherwise a later index that peers will remember for long.
func (h *digestHistory) rememberedFrom(index raft.Index) raft.Index {
	index = max(index, h.first)
	if _, known := h.at(index); known || index > h.last {
		return index
	}
	index = max(index, h.last-min(h.last, recentDigests*sparseDigests/2))
	return index + recentDigests - index%recentDigests
}

// nextToSend returns an index whose digest peers can compare soon. That is usually the last index. Under load it is a
// multiple of recentDigests, which peers keep even when they are far ahead, and which lagging peers will reach.
func (h *digestHistory) nextToSend(lastSent raft.Index) raft.Index {
	if even := h.last - h.last%recentDigests; h.last >= lastSent+recentDigests && even >= h.first {
		return even
	}
	return h.last
}
