package wal

import "github.com/driftless-raft/driftless/raft"

// An entryLocation is what the log keeps in memory for each entry: the entry's header, and the location of its body.
type entryLocation struct {
	entryHeader
	lost          bool   // the body is corrupt or unreadable
	headerSegment uint32 // the segment that holds the header, 0 until it is chosen
	segment       uint32 // the segment that holds the body
	offset        uint32 // the body's offset in its segment, or in its batch until the batch is placed
	batch         uint64 // the sequence number of the body's batch, or 0 if the body was stored before Open
}

// entryLocations is a ring buffer with the locations of the entries from first to last.
type entryLocations struct {
	ring      []entryLocation // its length is a power of two
	first     raft.Index
	last      raft.Index
	bytes     uint64     // the total size of the bodies
	lost      uint32     // the number of lost bodies
	firstLost raft.Index // the first entry with a lost body, or 0
}

// at returns the location of an entry, whose index must be from first to last.
func (s *entryLocations) at(index raft.Index) *entryLocation {
	return &s.ring[uint64(index)&uint64(len(s.ring)-1)]
}

func (s *entryLocations) holds(index raft.Index) bool { return s.first <= index && index <= s.last }

// restart removes all locations. The next location that is pushed belongs to the entry after last.
func (s *entryLocations) restart(last raft.Index) {
	s.first, s.last, s.bytes, s.lost, s.firstLost = last+1, last, 0, 0, 0
}

// push adds a location after the last.
func (s *entryLocations) push(e entryLocation) {
	if uint64(s.last+1-s.first) == uint64(len(s.ring)) {
		longer := entryLocations{ring: make([]entryLocation, max(64, 2*len(s.ring)))}
		for index := s.first; index <= s.last; index++ {
			*longer.at(index) = *s.at(index)
		}
		s.ring = longer.ring
	}
	s.last++
	*s.at(s.last) = e
	s.bytes += uint64(e.size)
	if e.lost {
		s.markLost(s.last)
	}
}

// truncate removes the entries after last. During recovery, last may be below first, because the log can begin with a
// checkpoint whose earlier entries have no locations. The next location then belongs to the entry after last.
func (s *entryLocations) truncate(last raft.Index) {
	for ; s.last > last && s.last >= s.first; s.last-- {
		s.drop(s.last)
	}
	s.last = last
	s.first = min(s.first, last+1)
	s.findFirstLost()
}

// compact removes the entries up to an index.
func (s *entryLocations) compact(base raft.Index) {
	for ; s.first <= base && s.first <= s.last; s.first++ {
		s.drop(s.first)
	}
	s.findFirstLost()
}

func (s *entryLocations) drop(index raft.Index) {
	e := s.at(index)
	s.bytes -= uint64(e.size)
	if e.lost {
		s.lost--
	}
}

// markLost notes that the body of an entry is lost.
func (s *entryLocations) markLost(index raft.Index) {
	s.at(index).lost = true
	s.lost++
	if s.firstLost == 0 || index < s.firstLost {
		s.firstLost = index
	}
}

// markRepaired notes that a lost body was written again.
func (s *entryLocations) markRepaired(index raft.Index) {
	s.at(index).lost = false
	s.lost--
	s.findFirstLost()
}

// findFirstLost finds the first lost body.
func (s *entryLocations) findFirstLost() {
	if s.lost == 0 {
		s.firstLost = 0
		return
	}
	s.firstLost = s.first
	for !s.at(s.firstLost).lost {
		s.firstLost++
	}
}
