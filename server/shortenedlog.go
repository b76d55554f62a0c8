package server

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/storage/wal"
)

// checkNotShortened returns an error if the log's last segment seems to have lost its end, as in an interrupted copy.
// The log itself notices a cut within a batch, but a cut between two batches can look like a smaller segment that is
// exactly full. No file records the size of segments, so another segment of the same size has to confirm it.
func checkNotShortened(files wal.Files) error {
	segments, _ := files.List() // The log has just been read, so listing its files works.
	segments = slices.DeleteFunc(segments, func(f wal.File) bool { return f.Kind != wal.SegmentFile })
	slices.SortFunc(segments, func(a, b wal.File) int { return cmp.Compare(b.Number, a.Number) })
	at := slices.IndexFunc(segments, func(f wal.File) bool { return isBlockWritten(files, f, 0) })
	if at < 0 {
		return nil
	}
	last := segments[at]
	size, _ := files.Size(last)
	confirms := func(other wal.File) bool {
		otherSize, _ := files.Size(other)
		return other != last && otherSize == size
	}
	isFull := size >= logBlockBytes && isBlockWritten(files, last, size-logBlockBytes)
	if !isFull || slices.ContainsFunc(segments, confirms) {
		return nil
	}
	return fmt.Errorf("%v may have lost its end: it is full at %d bytes, and no other segment has that size", last, size)
}

// logBlockBytes is the size of the largest block that a log can have. The last block of a batch holds a copy of the
// batch's header, so that block is never all zeros.
const logBlockBytes = 8192

// isBlockWritten reports whether the block at an offset holds any data. It relies on preallocated space reading as
// zeros.
func isBlockWritten(files wal.Files, file wal.File, offset uint64) bool {
	block := make([]byte, logBlockBytes)
	count, _ := files.ReadAt(file, block, offset) // A segment that was only created is empty.
	return slices.ContainsFunc(block[:count], func(b byte) bool { return b != 0 })
}
