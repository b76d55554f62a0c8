package wal

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
)

// Report is what [Open] found.
type Report struct {
	// Batches and Segments are how many were read.
	Batches  uint64
	Segments uint64
	// Torn is what was cut from the end of the log: a batch that was being written
	// when the store went down. TornBytes is 0 if there was none.
	Torn       File
	TornOffset uint64
	TornBytes  uint64
	// Damaged are the entries whose bodies are lost, in order.
	Damaged []raft.Index
	// Copies is how many headers had one good copy of two. The other one is repaired.
	Copies uint64
	// Removed are left-over files that nothing refers to.
	Removed []File
}

// DamageError says that a store can't be opened without losing what it may have
// promised.
type DamageError struct {
	File   File
	Offset uint64
	// Expected is what should be there, and Found what is.
	Expected string
	Found    string
}

// What a [DamageError] has found after a read error.
const (
	unreadableBlock = "a block that can't be read"
	unreadableBytes = "bytes that can't be read"
)

// Error names the place, what was expected, what was found and the way out.
func (e *DamageError) Error() string {
	first := ""
	if e.Found == unreadableBlock || e.Found == unreadableBytes {
		first = "after a write error the kernel may refuse intact data, so first restart the machine; if this remains, "
	}
	return fmt.Sprintf("wal: %v at offset %d: expected %s, found %s; %smove the directory away, start the server with an empty one and have the cluster "+
		"re-admit it in its own place (driftless cluster replace); don't put an older copy back, which lacks votes and entries "+
		"that the server has acknowledged since; if a majority is damaged, driftless cluster recover reads what is whole", e.File, e.Offset, e.Expected, e.Found, first)
}

// VersionError says that a store was written in a version of the format that this program does not
// know.
type VersionError struct {
	File    File
	Version uint16
}

// Error names the version and the way out.
func (e *VersionError) Error() string {
	return fmt.Sprintf("wal: %v has version %d of the log's format, and this binary reads versions %d to %d; start "+
		"the binary that wrote it, or a newer one",
		e.File, e.Version, oldestVersion, newestVersion)
}

// OptionsError says that an option is out of its range.
type OptionsError struct {
	Option string
	Value  uint64
	Range  string
}

// Error names the option, its value and what it may be.
func (e *OptionsError) Error() string {
	return fmt.Sprintf("wal: option %s is %d, it must be %s", e.Option, e.Value, e.Range)
}
