package nor

import "github.com/driftless-raft/driftless/raft"

// A snapshotImage is the bytes of a snapshot, stored in pieces. The log has two images: the current snapshot, and a
// snapshot that is being taken or received.
type snapshotImage struct {
	number uint32 // identifies the image in its pieces' records, or is 0 if there is no image
	pieces uint32
}

// A stagedSnapshot describes the snapshot that is being taken or received.
type stagedSnapshot struct {
	index   raft.Index
	digest  uint64
	size    uint64
	arrived uint64
}

// stageSnapshot starts a new staged image and discards the previous one.
func (l *Log) stageSnapshot(index raft.Index, digest, size uint64) {
	l.staged = stagedSnapshot{index: index, digest: digest, size: size}
	l.images[l.side^1] = snapshotImage{number: l.ordinal} // ordinals are unique
}

// addPiece writes the next piece of the staged image.
func (l *Log) addPiece(bytes []byte, flag uint8) {
	m := &l.images[l.side^1]
	h := header{
		kind: pieceRecord | flag, size: uint32(len(bytes)),
		index: l.staged.arrived | uint64(m.pieces)<<32, term: uint64(m.number),
	}
	l.staged.arrived += uint64(len(bytes))
	if at := l.append(&h, bytes); at != 0 {
		l.indexPiece(&h, at)
	}
}

// indexPiece records a snapshot piece's address.
func (l *Log) indexPiece(h *header, at uint32) bool {
	side, number, piece := l.side, uint32(h.term), uint32(h.index>>32)
	if number != l.image {
		side ^= 1
	}
	m, places := &l.images[side], l.memory.Pieces[side]
	if m.number != number {
		*m = snapshotImage{number: number}
	}
	if uint64(piece) >= uint64(len(places)) {
		return false
	}
	for ; m.pieces <= piece; m.pieces++ {
		places[m.pieces] = 0
	}
	places[piece] = Address(at)
	return true
}

// promote makes the image named in the metadata the current one.
func (l *Log) promote() {
	if l.images[l.side^1].number == l.image {
		l.side ^= 1
	} else {
		l.images[l.side] = snapshotImage{number: l.image} // its pieces were relocated and come later in the log
	}
	l.images[l.side^1] = snapshotImage{}
	l.staged = stagedSnapshot{}
}

// receive stores a snapshot chunk. It ignores one that is out of order or does
// not fit, so Intact will fail.
func (l *Log) receive(w *raft.Write) {
	if w.Offset == 0 {
		l.stageSnapshot(w.Snapshot.Index, w.Snapshot.Digest, w.Snapshot.Size)
	}
	m, length := &l.images[l.side^1], uint64(len(w.Chunk))
	if length == 0 || m.number == 0 || w.Offset != l.staged.arrived || length > uint64(len(l.memory.Buffer)) ||
		w.Offset+length > uint64(l.memory.SnapshotBytes) || int(m.pieces) == len(l.memory.Pieces[l.side^1]) {
		l.append(&header{kind: emptyRecord | endsWrite}, nil)
		return
	}
	l.addPiece(w.Chunk, endsWrite)
}

// TakeSnapshot writes state to the flash as a staged snapshot. The argument state is the state machine's state after it
// has applied the entry at index i. TakeSnapshot fills in taken with the description to pass to [raft.Driver.Compact],
// which must be called next. It discards any partly received snapshot, which the leader will send again.
//
// TakeSnapshot returns false if the state is larger than [Memory.SnapshotBytes], or if the log has failed.
func (l *Log) TakeSnapshot(i raft.Index, state []byte, taken *raft.Snapshot) bool {
	if uint64(len(state)) > uint64(l.memory.SnapshotBytes) {
		return false
	}
	digest := hash(newHash, state)
	l.stageSnapshot(i, digest, uint64(len(state)))
	*taken = raft.Snapshot{Index: i, Digest: digest, Size: uint64(len(state))}
	for len(state) > 0 {
		size := min(len(state), len(l.memory.Buffer))
		l.addPiece(state[:size], 0)
		state = state[size:]
	}
	return l.failure == raft.OK
}

// LoadSnapshot copies the current snapshot to into and returns its length, or 0 if it does not fit or is corrupt.
func (l *Log) LoadSnapshot(into []byte) int {
	if l.stored.Snapshot.Size > uint64(len(into)) {
		return 0
	}
	if digest, size := l.readImage(l.side, into); size != l.stored.Snapshot.Size || digest != l.stored.Snapshot.Digest {
		return 0
	}
	return int(l.stored.Snapshot.Size)
}

// Intact reports whether the snapshot that is being received from the leader is complete, and matches the index, size
// and digest in s. It reads the whole snapshot back from the flash.
func (l *Log) Intact(s *raft.Snapshot) bool {
	if !l.isStaged(s) {
		return false
	}
	digest, size := l.readImage(l.side^1, nil)
	return size == s.Size && digest == s.Digest
}

// isStaged reports whether the staged image is complete, and has the index, size and digest in s.
func (l *Log) isStaged(s *raft.Snapshot) bool {
	m := &l.staged
	return l.images[l.side^1].number != 0 && m.index == s.Index && m.digest == s.Digest && m.size == s.Size && m.arrived == s.Size
}

// readImage reads an image up to the first corrupt piece, and returns its
// digest and size.
func (l *Log) readImage(side uint8, into []byte) (digest, size uint64) {
	digest = newHash
	for piece := range l.images[side].pieces {
		bytes := l.piece(side, piece, size)
		if bytes == nil {
			return digest, size
		}
		if into != nil {
			copy(into[size:], bytes)
		}
		digest = hash(digest, bytes)
		size += uint64(len(bytes))
	}
	return digest, size
}

// piece reads the piece of an image that should begin at offset. It returns nil if the piece is lost.
func (l *Log) piece(side uint8, piece uint32, offset uint64) []byte {
	var h header
	at := l.memory.Pieces[side][piece]
	if !l.readHeader(uint32(at), true, &h) || h.kind&^flags != pieceRecord ||
		h.index != offset|uint64(piece)<<32 || h.size > uint32(len(l.memory.Buffer)) {
		return nil
	}
	bytes := l.memory.Buffer[:h.size]
	if !l.readBody(uint32(at), &h, 0, bytes) {
		return nil
	}
	return bytes
}

// Chunk returns up to length bytes of the current snapshot, starting at offset. The bytes are in [Memory.Buffer], which
// limits their number, and are valid only until the next call of the log. If the bytes are corrupt, Chunk returns nil
// and the log fails. The next [Log.Open] then rejects the log.
func (l *Log) Chunk(offset uint64, length uint32) []byte {
	if offset >= l.stored.Snapshot.Size {
		return nil
	}
	end := offset + min(uint64(length), uint64(len(l.memory.Buffer)), l.stored.Snapshot.Size-offset)
	chunk := l.memory.Buffer[:end-offset]
	from := uint64(0)
	for _, at := range l.memory.Pieces[l.side][:l.images[l.side].pieces] {
		var h header
		if !l.readHeader(uint32(at), true, &h) {
			break
		}
		to := from + uint64(h.size)
		if start, stop := max(from, offset), min(to, end); start < stop &&
			!l.readBody(uint32(at), &h, uint32(start-from), chunk[start-offset:stop-offset]) {
			break
		}
		from = to
		if from >= end {
			return chunk
		}
	}
	l.failure = raft.StorageFailed
	return nil
}

const newHash = 14695981039346656037

// hash is the 64-bit FNV-1a hash.
func hash(h uint64, bytes []byte) uint64 {
	for _, b := range bytes {
		h = (h ^ uint64(b)) * 1099511628211
	}
	return h
}
