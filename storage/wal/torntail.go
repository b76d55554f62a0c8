package wal

import (
	"bytes"
	"fmt"
)

// checkTail distinguishes a torn write at the end of the log from corruption. The damage is a torn write only if no
// valid batch follows it, in this segment or the next.
func (r *recovery) checkTail(s, next *loadedFile) error {
	l := r.log
	if at := r.findBatchAfter(s, l.end); at != 0 {
		return &DamageError{s.file, l.end, "a valid copy of a batch header", fmt.Sprintf("none, but a later batch at offset %d", at)}
	}
	if at := r.findBatchAfter(next, 0); at != 0 {
		return &DamageError{next.file, 0, "a valid copy of a batch header", fmt.Sprintf("none, but a later batch at offset %d", at)}
	}
	for _, s := range []*loadedFile{s, next} {
		if s.unreadableEnd > l.end || s == next && s.unreadableEnd != 0 {
			return &DamageError{s.file, s.unreadableEnd - blockBytesMin, "the end of the log", unreadableBlock}
		}
	}
	r.reportTornTail(s, l.end)
	if r.report.TornBytes == 0 {
		r.reportTornTail(next, 0)
	}
	if err := r.checkLastHeader(s); err != nil {
		return err
	}
	return r.keepOrDropLastBatch(s)
}

// checkLastHeader returns an error if the last batch is damaged, and trusting its header would discard another batch.
// No later batch confirms that header, so it may belong to a torn batch that an earlier recovery erased, and that the
// disk has brought back.
func (r *recovery) checkLastHeader(s *loadedFile) error {
	f := r.pending
	if f == nil || f.intactCopy == nil && r.hasAllBodies(s, f) {
		return nil
	}
	offset := uint64(f.offset)
	if offset == 0 && r.skipped || r.hasWholeBatch(s, offset, offset+blockBytesMin, f.checksum) {
		return &DamageError{s.file, offset, "one batch at the end of the log", "two, of which either may be the later one"}
	}
	return r.checkNothingHidden(s, offset, s.file, offset)
}

// hasWholeBatch reports whether a complete batch begins at offset. It considers only the copies of headers from
// position on, and ignores a header whose checksum is except.
func (r *recovery) hasWholeBatch(s *loadedFile, offset, position uint64, except uint32) bool {
	f, _ := r.batchByHeaderFrom(s, offset, position)
	return f != nil && f.checksum != except && r.hasAllBodies(s, f)
}

// keepOrDropLastBatch keeps the last batch if it is complete. No later batch proves that it was durable, so an
// incomplete one counts as torn.
func (r *recovery) keepOrDropLastBatch(s *loadedFile) error {
	l, f := r.log, r.pending
	if f != nil && r.hasAllBodies(s, f) {
		l.endUnmarked = f.header.records > 0
		r.eraseTornTail(s, l.end)
		return r.replay(f)
	}
	if f != nil {
		l.end, l.previous = uint64(f.offset), f.previous
		r.report.Batches--
		r.reportTornTail(s, l.end)
	}
	l.endUnmarked = r.checkpointRead
	switch {
	case !r.checkpointRead && s.file.Number != 1:
		return &DamageError{s.file, 0, "the batch that the log begins with", "a corrupt batch, and no earlier segment"}
	case f != nil && r.lastBatchCorrupt && l.end == 0:
		return &DamageError{s.file, 0, "a whole batch after one that is damaged", "a torn batch, which does not show whether the damaged one was torn or corrupted"}
	case f != nil && r.lastBatchCorrupt:
		// The torn batch stays: nothing else proves that the batches before it are durable,
		// until the first batch of the next segment does.
		l.size = l.end
		return nil
	}
	r.eraseTornTail(s, l.end)
	if l.end != 0 {
		return nil
	}
	// The segment has no first batch, so the log ends in the previous segment.
	l.segment--
	if l.segment == 0 {
		l.first, l.size = 0, 0
		return nil
	}
	l.nextUnerased, l.reservedBefore = true, len(s.content) >= int(l.options.SegmentBytes)
	l.end = l.previousEnd
	size, err := r.files.Size(File{SegmentFile, uint64(l.segment)})
	l.size = size
	return err
}

// checkNothingHidden returns an error if a batch follows the offset end, at which a header claims that the segment
// ends. That header then belongs to a torn batch that an earlier recovery erased and the disk has brought back, and the
// log has grown since. The arguments file and position locate the header, for the error.
func (r *recovery) checkNothingHidden(s *loadedFile, end uint64, file File, position uint64) error {
	at := r.findBatchAfter(s, end)
	if at == 0 {
		return nil
	}
	if later, _ := r.batchAt(s, at); later == nil { // An entry's data may look like a header of another version.
		return nil
	}
	return &DamageError{file, position, "the header of the log's last writes", fmt.Sprintf("an outdated one, since %v has a later batch at offset %d", s.file, at)}
}

// findBatchAfter returns the position of a batch after an offset, or 0.
func (r *recovery) findBatchAfter(s *loadedFile, offset uint64) uint64 {
	for at := offset; at < s.written; at += blockBytesMin {
		var f parsedBatch
		switch verdict, _ := f.parse(s.content[at:]); {
		case verdict == otherVersion:
			return at
		case verdict == goodHeader && r.belongs(&f, s) && uint64(f.offset) > offset:
			return uint64(f.offset)
		}
	}
	return 0
}

// reportTornTail adds the bytes after the end of the log to the report.
func (r *recovery) reportTornTail(s *loadedFile, end uint64) {
	rest := trimZeros(s.content[min(end, s.written):s.written])
	if len(rest) != 0 {
		r.report.Torn, r.report.TornOffset, r.report.TornBytes = s.file, end, uint64(len(rest))
	}
}

// trimZeros returns content without its trailing zeros.
func trimZeros(content []byte) []byte {
	for len(content) >= blockBytesMin && bytes.Equal(content[len(content)-blockBytesMin:], padding[:blockBytesMin]) {
		content = content[:len(content)-blockBytesMin]
	}
	return bytes.TrimRight(content, "\x00")
}

// eraseTornTail overwrites a torn tail with zeros, so that it is not mistaken for a part of a later batch. It never was
// durable.
func (r *recovery) eraseTornTail(s *loadedFile, end uint64) {
	rest := trimZeros(s.content[min(end, s.written):s.written])
	if len(rest) != 0 {
		r.overwrite(Operation{Kind: Write, File: s.file, Offset: end, Bytes: make([]byte, roundUp(uint64(len(rest)), blockBytesMin))})
	}
}

// hasAllBodies reports whether the bodies of a batch match their checksums. An unreadable block counts as
// written: a crash can't cause one.
func (r *recovery) hasAllBodies(s *loadedFile, f *parsedBatch) bool {
	for _, at := range s.unreadable {
		if begin := uint64(f.offset); at >= begin+f.bodiesOffset() && at < begin+f.secondCopyOffset() {
			return true
		}
	}
	body := f.bodies
	for at := f.records; len(at) > 0; {
		var w record
		var ok bool
		at, ok = w.parse(at)
		if !ok {
			return true // a crash can't cause this: replay refuses it
		}
		for _, e := range w.entries {
			if uint64(e.size) > uint64(len(body)) || checksum(body[:e.size]) != e.checksum {
				return false
			}
			body = body[e.size:]
		}
	}
	return true
}
