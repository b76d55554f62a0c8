package wal

import "github.com/driftless-raft/driftless/raft"

// An entryLocation is what is kept in memory of an entry: its header, and where its body is.
type entryLocation struct {
	entryHeader
	lost          bool   // the body is not what it should be
	headerSegment uint32 // the segment that holds the header, 0 until it is chosen
	segment       uint32 // the segment that holds the body
	offset        uint32 // of the body in its segment; in its batch until that is placed
	batch         uint64 // that brought the body since Open, 0 if it was stored earlier
}

// entryLocations are those of the entries from first to last, in a ring.
type entryLocations struct {
	ring      []entryLocation // its length is a power of two
	first     raft.Index
	last      raft.Index
	bytes     uint64     // of the bodies
	lost      uint32     // how many bodies
	firstLost raft.Index // the first of them, 0 if there is none
}

// at is the location of an index from first to last.
func (s *entryLocations) at(index raft.Index) *entryLocation {
	return &s.ring[uint64(index)&uint64(len(s.ring)-1)]
}

func (s *entryLocations) holds(index raft.Index) bool { return s.first <= index && index <= s.last }

// restart empties the locations; the next one is of the entry after an index.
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

// truncate removes the entries after an index. An earlier process may have had some
// of which no location is known: then the next is of the entry after that index.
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
