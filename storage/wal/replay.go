package wal

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/driftless-raft/driftless/raft"
)

// A parsedBatch is a batch that recovery has read from its segment.
type parsedBatch struct {
	header
	records        []byte
	bodies         []byte
	intactCopy     []byte // if one copy of the header is damaged, the other copy with its padding
	lostCopyOffset uint64 // the offset of the damaged copy
	previousEnd    uint64 // the offset at which the previous segment ends
}

const segmentMax = 1 << 31

// readSegments reads the log, one segment after the other.
func (r *recovery) readSegments() error {
	if len(r.segments) == 0 {
		if r.hasIdentityFile {
			return &DamageError{File{SegmentFile, 1}, 0, "the log of the store that the identity file names", "no segment at all"}
		}
		if len(r.snapshots) > 0 {
			return &DamageError{File{SegmentFile, 1}, 0, fmt.Sprintf("the log that %v belongs to", File{SnapshotFile, r.snapshots[0]}), "no segment at all"}
		}
		return nil
	}
	run := r.contiguousSegments()
	if last := run[len(run)-1]; run[0] == 0 || last > segmentMax {
		return &DamageError{File{SegmentFile, last}, 0, "segments from number 1 to 2,147,483,648", "this name"}
	}
	s, err := r.load(File{SegmentFile, run[0]})
	for i := 1; err == nil; i++ {
		if err := r.readSalt(&s); err != nil {
			return err
		}
		next := loadedFile{}
		if i < len(run) {
			next, err = r.load(File{SegmentFile, run[i]})
			if err != nil {
				return err
			}
		}
		end, follows, err := r.previousSegmentEnd(&next)
		if err != nil {
			return err
		}
		if err := r.readBatches(&s, end); err != nil {
			return err
		}
		if !follows {
			if err := cmp.Or(r.checkNotTruncated(&s, r.log.end, i == 1), r.checkNotTruncated(&next, 0, false), r.checkNotRenamed(&next)); err != nil {
				return err
			}
			if err := cmp.Or(r.checkOneStore(&s, r.confirmedEnd(&s)), r.checkOneStore(&next, 0)); err != nil {
				return err
			}
			if err := r.checkEmptySegments(run[min(i+1, len(run)):], next.file); err != nil {
				return err
			}
			r.log.reservedBefore = len(next.content) >= int(r.log.options.SegmentBytes)
			r.log.nextUnerased = len(next.content) > 0
			return r.checkTail(&s, &next)
		}
		if r.log.end < end {
			return &DamageError{
				s.file, r.log.end, "a valid copy of a batch header",
				fmt.Sprintf("none, but %v continues from offset %d", next.file, end),
			}
		}
		if err := r.checkNothingHidden(&s, r.log.end, next.file, 0); err != nil {
			return err
		}
		r.skipped = r.hasWholeBatch(&s, r.log.end, r.log.end, 0)
		r.log.previousEnd, s = r.log.end, next
	}
	return err
}

// readSalt takes the log's salt from its first batch, before the next segment is read. A misdirected batch of another
// log could otherwise decide where this log ends.
func (r *recovery) readSalt(s *loadedFile) error {
	if r.saltKnown {
		return nil
	}
	f, err := r.batchAt(s, 0)
	if f != nil {
		r.saltKnown = true
		r.log.salt, r.log.blockShift, r.log.previous = f.salt, f.blockShift, f.previous
	}
	return err
}

// checkNotTruncated returns an error if a segment's file was cut short. The argument end is where its valid batches
// end. A crash can't shorten a segment, because a segment has its full size before its first batch is written, and the
// first segment has its full size before the identity file is written.
func (r *recovery) checkNotTruncated(s *loadedFile, end uint64, first bool) error {
	size := uint64(len(s.content))
	rest := s.content[min(end, size):]
	hadFullSize, endsInBatch := end > 0 || first && r.hasIdentityFile, false
	var h header
	if status, _ := h.parse(rest); status == goodHeader {
		endsInBatch = h.salt == r.log.salt && uint64(h.segment) == s.file.Number && uint64(h.offset) == end && uint64(h.batchBytes) > uint64(len(rest))
	} else if len(rest) >= 4 && binary.LittleEndian.Uint32(rest) == magic { // the file has the start of a header
		hadFullSize = true
	}
	if endsInBatch || hadFullSize && (size == 0 || size%segmentUnit != 0) {
		return &DamageError{s.file, size, "the rest of the segment", "the end of the file"}
	}
	return nil
}

// checkNotRenamed returns an error if a file after the end of the log holds the start of another segment, which the log
// is missing. A crash can't cause that, so the file was renamed.
func (r *recovery) checkNotRenamed(s *loadedFile) error {
	l := r.log
	var h header
	if status, _ := h.parse(s.content); status != goodHeader || h.offset != 0 || uint64(h.segment) == s.file.Number || r.saltKnown && h.salt != l.salt {
		return nil
	}
	if h.segment > l.segment || h.segment == l.segment && l.end == 0 {
		return &DamageError{s.file, 0, "its own batches or none", fmt.Sprintf("those of %v", File{SegmentFile, uint64(h.segment)})}
	}
	return nil
}

// confirmedEnd returns the end of the log in its last segment. It leaves out the last batch if that batch is damaged or
// is the log's only batch.
func (r *recovery) confirmedEnd(s *loadedFile) uint64 {
	if f := r.pending; f != nil && (r.report.Batches == 1 || f.intactCopy != nil || !r.hasAllBodies(s, f)) {
		return uint64(f.offset)
	}
	return r.log.end
}

// checkOneStore returns an error if a batch with another salt begins after the offset end. The salt comes from the
// first header, which may be a stale block of an earlier log. In that case, the batches that seem foreign are the real
// log.
func (r *recovery) checkOneStore(s *loadedFile, end uint64) error {
	for at := end + blockBytesMin; r.saltKnown && at < s.written; at += blockBytesMin {
		var h header
		if status, _ := h.parse(s.content[at:]); status != goodHeader || h.salt == r.log.salt || uint64(h.segment) != s.file.Number {
			continue
		}
		if at == uint64(h.offset) || h.offset == 0 && at == h.secondCopyOffset() { // a segment may have a single batch
			return &DamageError{s.file, at, "batches of one store", "those of two, of which either may be the present one"}
		}
	}
	return nil
}

// checkEmptySegments returns an error if one of the segments has batches, although they follow the empty segment after.
// That segment has then lost its contents. Two empty segments in a row are normal if a crash came after the second was
// reserved, and before the first was written to.
func (r *recovery) checkEmptySegments(segments []uint64, after File) error {
	for _, number := range segments {
		s, err := r.load(File{SegmentFile, number})
		if err != nil {
			return err
		}
		_, written, err := r.previousSegmentEnd(&s)
		if err = cmp.Or(err, r.checkNotRenamed(&s)); err != nil {
			return err
		}
		if written || r.findBatchAfter(&s, 0) != 0 {
			return &DamageError{after, 0, "a valid copy of a batch header", fmt.Sprintf("none, but batches in %v", s.file)}
		}
	}
	return nil
}

// previousSegmentEnd reads from a segment's first batch where the previous segment ends. The result follows is false if
// the segment has no first batch. Any bytes after that end were torn by a crash.
func (r *recovery) previousSegmentEnd(s *loadedFile) (end uint64, follows bool, err error) {
	end = 1 << 63
	first, err := r.batchAt(s, 0)
	if first == nil {
		return end, false, err
	}
	var w record
	if _, ok := w.parse(first.records); ok && w.Kind == checkpointRecord {
		end = w.end
	}
	return end, true, nil
}

// contiguousSegments returns the last run of segments with consecutive numbers. Segments before a gap had been deleted,
// and a crash has undone the deletion, so they are queued for deletion again.
func (r *recovery) contiguousSegments() []uint64 {
	from := len(r.segments) - 1
	for from > 0 && r.segments[from-1]+1 == r.segments[from] {
		from--
	}
	for _, number := range r.segments[:from] {
		r.remove(File{SegmentFile, number})
	}
	return r.segments[from:]
}

// batchAt returns the batch at an offset of a segment, or nil. It uses whichever copy of the header is intact.
func (r *recovery) batchAt(s *loadedFile, offset uint64) (*parsedBatch, error) {
	return r.batchByHeaderFrom(s, offset, offset)
}

// batchByHeaderFrom is like batchAt, but ignores the copies of headers before position.
func (r *recovery) batchByHeaderFrom(s *loadedFile, offset, position uint64) (*parsedBatch, error) {
	for at := position; at < s.written; at += blockBytesMin {
		f := &parsedBatch{}
		verdict, records := f.parse(s.content[at:])
		switch {
		case verdict == otherVersion && at == offset:
			return nil, &VersionError{s.file, f.version}
		case verdict != goodHeader || !r.belongs(f, s):
			continue
		case at != uint64(f.offset) && at != uint64(f.offset)+f.secondCopyOffset():
			continue // This copy is a misdirected write, but the other copy may be intact.
		case uint64(f.offset) > offset:
			return nil, nil // This is a later batch, so the wanted header is lost or was never written.
		case uint64(f.offset) != offset:
			continue
		}
		f.records = records
		from := offset + f.bodiesOffset()
		f.bodies = s.content[from : from+uint64(f.bodyBytes)]
		second := s.content[offset+f.secondCopyOffset():][:f.bodiesOffset()]
		if first := s.content[offset:][:f.bodiesOffset()]; !bytes.Equal(first, second) {
			f.lostCopyOffset = offset
			if at == offset {
				f.lostCopyOffset += f.secondCopyOffset()
			}
			f.intactCopy = s.content[at:][:f.bodiesOffset()]
		}
		return f, nil
	}
	return nil, nil // there is none
}

// belongs reports whether a header belongs to this log and to this segment.
func (r *recovery) belongs(f *parsedBatch, s *loadedFile) bool {
	return uint64(f.segment) == s.file.Number && uint64(f.offset)+uint64(f.batchBytes) <= uint64(len(s.content)) &&
		(!r.saltKnown || f.salt == r.log.salt && f.blockShift == r.log.blockShift)
}

// readBatches reads a segment from its start to its end.
func (r *recovery) readBatches(s *loadedFile, end uint64) error {
	l := r.log
	l.segment, l.size, l.end = uint32(s.file.Number), uint64(len(s.content)), 0
	r.report.Segments++
	for l.end < end {
		f, err := r.batchAt(s, l.end)
		if f == nil {
			return err
		}
		if f.previous != l.previous {
			return &DamageError{s.file, l.end, "the batch that follows the one before", "another one"}
		}
		if r.pending != nil {
			if err := r.replay(r.pending); err != nil {
				return err
			}
		}
		if l.first == 0 {
			l.first = l.segment
		}
		r.pending, f.previousEnd = f, l.previousEnd
		l.previous = f.checksum
		l.end += uint64(f.batchBytes)
		r.report.Batches++
	}
	return nil
}

// overwrite schedules a write that repairs damage, before any other write.
func (r *recovery) overwrite(write Operation) {
	r.overwrites = append(r.overwrites, write, Operation{Kind: Sync, File: write.File})
}

// replay applies the records of a batch. A body with a wrong checksum is marked as lost.
func (r *recovery) replay(f *parsedBatch) error {
	r.lastBatchCorrupt = false
	if f.intactCopy != nil {
		r.report.Copies++
		r.overwrite(Operation{Kind: Write, File: File{SegmentFile, uint64(f.segment)}, Offset: f.lostCopyOffset, Bytes: f.intactCopy})
	}
	body := uint64(0)
	number := f.first
	for at := f.records; len(at) > 0; {
		var w record
		var ok bool
		problem := "a record that is cut short"
		at, ok = w.parse(at)
		if ok {
			problem = r.replayRecord(&w, f, &body, &number)
		}
		if problem != "" {
			return &DamageError{
				File{SegmentFile, uint64(f.segment)},
				uint64(f.offset),
				fmt.Sprintf("write %d to follow from those before it", number), problem,
			}
		}
	}
	if !r.checkpointRead {
		return &DamageError{File{SegmentFile, uint64(f.segment)}, uint64(f.offset), "a checkpoint in the segment's first batch", "none"}
	}
	return nil
}

// replayRecord applies one record. It returns why the record is invalid, or "".
func (r *recovery) replayRecord(w *record, f *parsedBatch, body, number *uint64) string {
	l := r.log
	if w.Kind == checkpointRecord {
		return r.replayCheckpoint(w, f)
	}
	switch {
	case !r.checkpointRead:
		return "it before any checkpoint"
	case *number != l.written+1:
		return fmt.Sprintf("it after write %d", l.written)
	}
	w.Number = *number
	problem := ""
	switch w.Kind {
	case raft.WriteEntries:
		if w.Index != l.last+1 {
			problem = "entries must follow the last one without a gap"
			break
		}
		r.replayAppend(w, f, body)
	case raft.WriteRepair:
		r.replayRepair(w, f, body)
	default:
		problem = l.invalidWrite(&w.Write)
		if problem == "" {
			l.applyMetadata(&w.Write, w.file)
		}
	}
	l.written = *number
	*number++
	return problem
}

// replayCheckpoint starts the log, or continues it in the next segment.
func (r *recovery) replayCheckpoint(w *record, f *parsedBatch) string {
	l := r.log
	switch {
	case f.offset != 0:
		return "a checkpoint in the middle of a segment"
	case r.checkpointRead && w.end != f.previousEnd:
		return fmt.Sprintf("that the segment before ends at %d, where it continues to %d", w.end, f.previousEnd)
	case r.checkpointRead && w.checkpoint != l.contents:
		return "a checkpoint of another store"
	case r.checkpointRead:
		return ""
	case w.checkpoint.last < w.checkpoint.base:
		return "a log that ends before it begins"
	}
	r.checkpointRead = true
	l.contents = w.checkpoint
	l.locations.restart(l.last)
	return ""
}

// nextBody takes the next body of a batch, and reports whether it is good.
func (f *parsedBatch) nextBody(e *entryHeader, at *uint64) (offset uint64, good bool) {
	from, to := *at, *at+uint64(e.size)
	*at = to
	if to > uint64(len(f.bodies)) {
		return from, false
	}
	return uint64(f.offset) + f.bodiesOffset() + from, checksum(f.bodies[from:to]) == e.checksum
}

func (r *recovery) replayAppend(w *record, f *parsedBatch, body *uint64) {
	brought := 0
	for _, e := range w.entries {
		offset, good := f.nextBody(&e, body)
		r.lastBatchCorrupt = r.lastBatchCorrupt || !good
		var c *raft.Configuration
		if e.kind == raft.ConfigurationChange {
			c = &w.configurations[brought]
			brought++
		}
		r.log.push(entryLocation{entryHeader: e, lost: !good, headerSegment: f.segment, segment: f.segment, offset: uint32(offset)}, c)
	}
}

func (r *recovery) replayRepair(w *record, f *parsedBatch, body *uint64) {
	l, e := r.log, &w.entries[0]
	offset, good := f.nextBody(e, body)
	r.lastBatchCorrupt = r.lastBatchCorrupt || !good
	if good && l.isLostBody(w.Index, e.term, e.size, e.checksum) {
		s := l.locations.at(w.Index)
		s.segment, s.offset = f.segment, uint32(offset)
		l.locations.markRepaired(w.Index)
	}
}

// checkMissingSegments returns an error if the log still needs entries from a segment that is missing.
func (r *recovery) checkMissingSegments() error {
	l := r.log
	if l.locations.first > l.base+1 {
		return &DamageError{File{SegmentFile, uint64(l.first) - 1}, 0, fmt.Sprintf("the entries %d to %d", l.base+1, l.locations.first-1), "no file"}
	}
	return nil
}
