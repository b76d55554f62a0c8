package osfile

import (
	"slices"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/storage/wal"
)

// segmentUnit divides the size of every segment: see [wal.Options.SegmentBytes].
const segmentUnit = 64 << 10

// HasRegrown reports whether something else has cut a segment short, and the log's writes have extended the file again
// since. Such a segment may have its full size, although it has lost entries. HasRegrown may be called concurrently.
func (d *Directory) HasRegrown(segment wal.File) bool {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return slices.Contains(d.regrown, segment)
}

// noteRegrowth looks at a segment's size before a write that may end where the segment does. A segment has its full size
// before its first write, so no write should extend the file.
func (d *Directory) noteRegrowth(handle environment.File, write *wal.Operation) {
	end := write.Offset + uint64(len(write.Bytes))
	if write.File.Kind != wal.SegmentFile || end%segmentUnit != 0 || d.HasRegrown(write.File) {
		return
	}
	if info, err := handle.Stat(); err == nil && uint64(info.Size()) < end { // The write itself reports a failed disk.
		d.mutex.Lock()
		defer d.mutex.Unlock()
		d.regrown = append(d.regrown, write.File)
	}
}
