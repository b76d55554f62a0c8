package wal

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
)

// A Report describes what [Open] found in the files, including the damage that it could recover from.
type Report struct {
	// Batches is the number of batches that were read. A batch is the group of writes that one sync made durable.
	Batches uint64
	// Segments is the number of segment files that were read.
	Segments uint64
	// Torn is the segment from which Open cut a torn write, which is a batch that a crash interrupted.
	Torn File
	// TornOffset is the byte offset of the torn write in its segment.
	TornOffset uint64
	// TornBytes is the length of the torn write, or 0 if there was no torn write.
	TornBytes uint64
	// Damaged lists the entries whose data is corrupt or unreadable, in ascending order.
	Damaged []raft.Index
	// Copies is the number of batch headers of which only one of the two copies was intact. The log rewrites the
	// damaged copy.
	Copies uint64
	// Removed lists the leftover files that the log does not refer to. The log deletes them later, through its
	// [Executor].
	Removed []File
}

// A DamageError reports corrupt or missing data that the log can't recover. [Open] returns a DamageError instead of
// continuing without votes or entries that the server may have acknowledged. See docs/recover/one-server.md for how to
// replace the server.
type DamageError struct {
	// File is the damaged or missing file.
	File File
	// Offset is the byte offset of the damage in the file, or 0 if the damage concerns the whole file.
	Offset uint64
	// Expected describes what the file should contain, for a person to read.
	Expected string
	// Found describes what the file contains instead.
	Found string
}

// These are the values of [DamageError.Found] after a read error.
const (
	unreadableBlock = "a block that can't be read"
	unreadableBytes = "bytes that can't be read"
)

// Error describes the damage and its location, and explains how to recover.
func (e *DamageError) Error() string {
	first := ""
	if e.Found == unreadableBlock || e.Found == unreadableBytes {
		first = "after a write error the kernel may refuse intact data, so first restart the machine; if this remains, "
	}
	return fmt.Sprintf("wal: %v at offset %d: expected %s, found %s; %smove the directory away, start the server with an empty one and have the cluster "+
		"re-admit it in its own place (driftless cluster replace); don't put an older copy back, which lacks votes and entries "+
		"that the server has acknowledged since; if a majority is damaged, driftless cluster recover reads what is whole", e.File, e.Offset, e.Expected, e.Found, first)
}

// A VersionError reports a file that was written in a format version that this release can't read. Open the log with
// the release that wrote it, or with a later release.
type VersionError struct {
	// File is the file that has the unknown format.
	File File
	// Version is the format version that the file declares.
	Version uint16
}

// Error names the file, its format version and the supported versions, and explains how to recover.
func (e *VersionError) Error() string {
	return fmt.Sprintf("wal: %v has version %d of the log's format, and this binary reads versions %d to %d; start "+
		"the binary that wrote it, or a newer one",
		e.File, e.Version, oldestVersion, newestVersion)
}

// An OptionsError reports that a field of [Options] is out of range.
type OptionsError struct {
	// Option is the name of the field, such as "SegmentBytes".
	Option string
	// Value is the value that was rejected.
	Value uint64
	// Range describes the valid values, for a person to read.
	Range string
}

// Error names the option, its value and the valid range.
func (e *OptionsError) Error() string {
	return fmt.Sprintf("wal: option %s is %d, it must be %s", e.Option, e.Value, e.Range)
}
