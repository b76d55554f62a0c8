package nor

import "github.com/driftless-raft/driftless/raft"

// A sector starts with a state record and the records relocated from the
// oldest sector. Its header is programmed last, which makes it the newest
// sector, and is repeated at the sector's end. The block before that copy is
// marked when the next sector starts, so a marked sector cannot be the newest.
const tailBytes = 2 * headerBytes

func (l *Log) sectorOf(p Address) *Sector {
	return &l.memory.Sectors[uint32(p&^lost)/l.sectorBytes]
}

// liveRecordAddress returns the address of the i-th live record, or nil after the last.
func (l *Log) liveRecordAddress(i int) *Address {
	entries := int(l.lastWritten - l.stored.Base)
	if i < entries {
		return l.entry(l.stored.Base + 1 + raft.Index(i))
	}
	i -= entries
	for side := range l.images {
		count := int(l.images[side].pieces)
		if i < count {
			return &l.memory.Pieces[side][i]
		}
		i -= count
	}
	if i == 0 && l.userDataAt != 0 {
		return &l.userDataAt
	}
	return nil
}

// oldestAfter returns the first sequence after the given one whose sector has
// a live record, or else the newest.
func (l *Log) oldestAfter(sequence uint32) uint32 {
	oldest := l.newest
	for i := 0; ; i++ {
		p := l.liveRecordAddress(i)
		if p == nil {
			return oldest
		}
		if s := l.sectorOf(*p).sequence; s > sequence {
			oldest = min(oldest, s)
		}
	}
}

// sectorsFrom returns the number of the log's sectors whose sequence number is at least from.
func (l *Log) sectorsFrom(from uint32) int {
	count := 0
	for i := range l.memory.Sectors {
		if s := &l.memory.Sectors[i]; s.sequence >= from && s.sequence != worn {
			count++
		}
	}
	return count
}

// nextFreeSector returns the next free sector. Round-robin order levels the wear.
func (l *Log) nextFreeSector() (uint32, bool) {
	count := uint32(len(l.memory.Sectors))
	for s := l.current + 1; s <= l.current+count; s++ {
		if l.memory.Sectors[s%count].sequence == 0 {
			return s % count, true
		}
	}
	return 0, false
}

// Maintain erases the next sector in advance, so that writes seldom have to wait for an erase. Call it when the node is
// idle, as an embedded.Node does. It blocks for at most one erase, and returns true if that erase failed, so that it
// should be called again.
func (l *Log) Maintain() bool {
	s, found := l.nextFreeSector()
	if !found || l.failure != raft.OK || l.ready {
		return false
	}
	l.erase(s)
	return !l.ready
}

// NeedsCompaction reports whether the log will soon have to copy its oldest sectors, which can delay one write by
// several erases. To avoid that delay, take a snapshot and compact all entries. After a snapshot, NeedsCompaction
// returns false until the log starts its next sector.
func (l *Log) NeedsCompaction() bool {
	return l.snapshotIn != l.newest && l.sectorsFrom(1)+1 >= l.maxSectors()
}

// erase erases a free sector, and marks it as worn if that fails.
func (l *Log) erase(s uint32) {
	l.ready = l.device.EraseBlocks(int64(s), 1) == nil
	if !l.ready {
		l.memory.Sectors[s].sequence = worn
	}
}

// rotate moves the log to a new sector, and returns false if none is usable.
func (l *Log) rotate() bool {
	for range l.memory.Sectors {
		s, found := l.nextFreeSector()
		if !found || l.failure != raft.OK { // After a failed read, addresses in RAM may point into free sectors.
			break
		}
		l.newest++ // A sequence number is never reused, because a failed sector may keep an unstable header with it.
		if !l.ready {
			l.erase(s)
		}
		if l.ready && l.startSector(s) {
			return true
		}
		l.ready = false
		if sector := &l.memory.Sectors[s]; sector.sequence == 0 {
			sector.sequence = worn
		}
	}
	return false
}

// startSector makes an erased sector the newest, and reports whether it can take writes. It takes
// effect only when its header is programmed.
func (l *Log) startSector(s uint32) bool {
	start, second := s*l.sectorBytes, (s+1)*l.sectorBytes-headerBytes
	if l.hasCommitMark(second - headerBytes) {
		return false // The mark's bits are stuck, so recovery would look for a later sector.
	}
	oldest, evacuated := l.oldestAfter(0), uint32(0)
	if l.sectorsFrom(oldest)+1 > l.maxSectors() {
		evacuated, oldest = oldest, l.oldestAfter(oldest)
	}
	before := l.memory.Sectors[l.current].sequence
	beforeEnd := l.end - l.current*l.sectorBytes
	h := header{
		ordinal: l.ordinal, kind: sectorRecord, size: stateBytes,
		index: uint64(before) | uint64(beforeEnd)<<32,
		term:  uint64(l.newest) | uint64(oldest)<<32,
	}
	l.save()
	if !l.putBody(start, &h, l.state[:], 0) {
		return false
	}
	end, ok := l.relocate(evacuated, start+l.recordBytes(stateBytes), second-headerBytes)
	if !ok || !l.putHeader(start, &h) {
		return false
	}
	// A half-programmed second header may read as blank after a restart. And without the predecessor's mark, recovery
	// could not notice the loss of this sector. If either fails, the sector joins the log but accepts no writes.
	certain := l.putHeader(second, &h)
	if !certain && l.isHeaderBlank(second) {
		return false
	}
	if certain && before != 0 {
		certain = l.programCommitMark((l.current+1)*l.sectorBytes - tailBytes)
	}
	l.memory.Sectors[s] = Sector{l.newest, end - start}
	l.release(oldest)
	l.current, l.ready = s, false
	// Replay the relocated records to learn their new addresses. If a copy is misread, the log must fail, because the
	// next write would get that copy's number and count as its retry.
	l.replay(s, h.ordinal+1, true)
	if l.at != end {
		l.failure = raft.StorageFailed
	}
	return certain
}

// release frees the sectors before a sequence.
func (l *Log) release(before uint32) {
	for i := range l.memory.Sectors {
		if s := &l.memory.Sectors[i]; s.sequence < before {
			*s = Sector{}
		}
	}
}

// relocate copies a sector's live records to the newest sector, and returns
// the end of the copies.
func (l *Log) relocate(evacuated, at, limit uint32) (uint32, bool) {
	ordinal := l.ordinal
	for i := 0; ; i++ {
		p := l.liveRecordAddress(i)
		if p == nil {
			return at, true
		}
		if l.sectorOf(*p).sequence != evacuated {
			continue
		}
		var h header
		from := uint32(*p &^ lost)
		if !l.readHeader(from, true, &h) {
			return 0, false
		}
		ordinal++
		h.ordinal, h.kind = ordinal, h.kind&^flags|relocated
		for copied := false; !copied; at += l.recordBytes(h.size) {
			if at+l.recordBytes(h.size) > limit {
				return 0, false
			}
			copied = l.put(at, &h, nil, from)
			if !copied {
				at += retryGapBytes
			}
		}
	}
}

// isHeaderBlank reports whether a header was never programmed. It reads repeatedly,
// because a power failure early in programming leaves unstable bits. A sector
// with a blank header is erased; a later restart that took it for the newest
// would rely on partly erased data.
func (l *Log) isHeaderBlank(at uint32) bool {
	for range 16 {
		l.load(l.raw[:], at)
		if !erased(l.raw[:]) {
			return false
		}
	}
	return true
}

func erased(bytes []byte) bool {
	for _, b := range bytes {
		if b != 0xff {
			return false
		}
	}
	return true
}
