package wal

import "github.com/driftless-raft/driftless/raft"

// Entries reads the entries from first through last into the slice, and returns how many it has read. It may stop
// early, as [raft.Storage.Entries] describes. The entries' data belongs to the log, and is valid only until the next
// call that reads or changes the log.
//
// The read also stops before an entry whose data is corrupt or unreadable. [Log.Room] reports that entry as damaged
// until a write repairs it, or until [Log.Reread] finds it intact.
func (l *Log) Entries(first, last raft.Index, maxBytes uint32, into []raft.Entry) int {
	count := l.selectEntries(first, last, maxBytes, into)
	if count == 0 {
		return 0
	}
	bytes := 0
	for i := range into[:count] {
		bytes += int(l.locations.at(into[i].Index).size)
	}
	if cap(l.listed) < bytes {
		l.listed = make([]byte, bytes)
	}
	free := l.listed[:bytes]
	for done := 0; done < count; {
		if s := l.locations.at(into[done].Index); l.inMemory(s) {
			b := l.at(s.batch)
			from := s.offset - b.origin
			into[done].Data = b.bodies[from : from+s.size : from+s.size]
			done++
			continue
		}
		run, bytes := l.adjacentBodies(into[done:count])
		good := l.load(into[done:done+run], free[:bytes])
		done, free = done+good, free[bytes:]
		if good < run {
			return done
		}
	}
	return count
}

// Reread reads the damaged entries from the disk again, because a read error may have been transient. It stops at the
// first entry that is still damaged. Call it periodically while [Log.Room] reports damage that no peer repairs. A bad
// disk block can make the call slow.
func (l *Log) Reread() {
	for index := l.locations.firstLost; l.locations.lost > 0; index++ {
		s := l.locations.at(index)
		if !s.lost {
			continue
		}
		body := make([]byte, s.size)
		_, err := l.files.ReadAt(File{SegmentFile, uint64(s.segment)}, body, uint64(s.offset))
		if err != nil || checksum(body) != s.checksum {
			break
		}
		s.lost = false
		l.locations.lost--
	}
	l.locations.findFirstLost()
}

// Body returns where the data of the entry at index is stored on disk: the file, and the offset and size in bytes. It
// is meant for tools that examine a disk, and does not check that the data is intact. The result placed is false if the
// log does not hold the entry, or if the entry's data is not yet durable.
func (l *Log) Body(index raft.Index) (file File, offset uint64, size uint32, placed bool) {
	if !l.locations.holds(index) {
		return File{}, 0, 0, false
	}
	s := l.locations.at(index)
	return File{SegmentFile, uint64(s.segment)}, uint64(s.offset), s.size, s.segment != 0 && s.batch <= l.finished
}

func (l *Log) inMemory(s *entryLocation) bool { return s.batch >= l.oldest }

// adjacentBodies returns how many of the first entries have their bodies next to each other on disk, and the total size
// of those bodies.
func (l *Log) adjacentBodies(entries []raft.Entry) (count, bytes int) {
	first := l.locations.at(entries[0].Index)
	for i := range entries {
		s := l.locations.at(entries[i].Index)
		if l.inMemory(s) || s.segment != first.segment || uint64(s.offset) != uint64(first.offset)+uint64(bytes) {
			break
		}
		count++
		bytes += int(s.size)
	}
	return count, bytes
}

// load reads adjacent bodies, and returns how many of them precede the first damaged body, which it marks as lost. If
// the combined read fails, load reads the bodies one by one, because only one disk block may be bad.
func (l *Log) load(entries []raft.Entry, into []byte) int {
	first := l.locations.at(entries[0].Index)
	file, offset := File{SegmentFile, uint64(first.segment)}, uint64(first.offset)
	var err error
	if len(into) > 0 {
		_, err = l.files.ReadAt(file, into, offset)
	}
	for i := range entries {
		s := l.locations.at(entries[i].Index)
		body := into[:s.size:s.size]
		if err != nil {
			if _, alone := l.files.ReadAt(file, body, uint64(s.offset)); alone != nil {
				clear(body)
			}
		}
		if checksum(body) != s.checksum {
			l.locations.markLost(entries[i].Index)
			return i
		}
		entries[i].Data, into = body, into[s.size:]
	}
	return len(entries)
}

// selectEntries chooses the entries that a read returns, fills in everything but their data, and returns their number.
func (l *Log) selectEntries(first, last raft.Index, maxBytes uint32, into []raft.Entry) int {
	count, bytes := 0, uint64(0)
	for index := first; index <= last && l.locations.holds(index) && count < len(into); index++ {
		s := l.locations.at(index)
		bytes += uint64(s.size)
		if s.lost {
			break
		}
		if count > 0 {
			before := &into[count-1]
			if bytes > uint64(maxBytes) || before.Kind == raft.ConfigurationChange || before.Term != s.term {
				break
			}
		}
		into[count] = raft.Entry{Index: index, Term: s.term, Kind: s.kind}
		if s.kind == raft.ConfigurationChange {
			into[count].Configuration = l.configurationAt(index)
		}
		count++
	}
	return count
}
