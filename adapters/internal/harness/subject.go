// Package harness tests state machines that were written for other Raft libraries.
//
// A simulated cluster produces a script, which says when each server applies entries, takes a snapshot, crashes or
// restores a snapshot. A runner makes those calls on the state machines under test, and compares their responses and
// reads with those of a reference state machine that only applies the log. A failing script is shrunk, and is then
// reported as three sentences and a Go test.
//
//	seed -> simulate -> script -> play -> failure -> shrink -> finding -> explain, regressionTest
//
// Users can upgrade the main module without upgrading this module, so the harness should use only the main module's
// public API.
package harness

import (
	"errors"
	"math/rand/v2"
)

// A Subject describes a state machine under test and its commands, independently of the Raft library.
type Subject struct {
	Library
	// Start creates a state machine. The argument directory is "" unless the library is OnDisk.
	Start   func(directory string) *Machine
	Command func(*rand.Rand) []byte
	// New and Read are the user's functions, whose source is copied into the generated test.
	New, Read any
}

// A Library says how a Raft library calls its state machines.
type Library struct {
	// Apply, Snapshot, Persist, Restore and Open are the library's names for these methods, for use in reports. Open is
	// used only if OnDisk is set.
	Apply, Snapshot, Persist, Restore, Open string
	// Lends names the memory that Apply must not keep, for use in reports. It is empty if Apply may keep everything.
	Lends string

	// Batches says that Apply takes several entries at once.
	Batches bool
	// AllEntries says that Apply also gets the entries that are not commands.
	AllEntries bool
	// LatePersist says that Apply may be called between Snapshot and Persist.
	LatePersist bool
	// Fuzzy says that a snapshot may contain the effects of later commands, if applying them again is harmless.
	Fuzzy bool
	// ConcurrentReads says that reads may run during Apply and Restore.
	ConcurrentReads bool
	// OnDisk says that the state survives a restart.
	OnDisk bool

	// Code defines the templates "apply", "snapshot", "persist" and "restore", and if OnDisk is set
	// "open" and "close". Each writes a [call] as Go statements.
	Code string
	// Imports are the paths of the packages that Code uses, by name.
	Imports map[string]string
}

// An Entry is an entry of the log.
type Entry struct {
	Index uint64
	Data  []byte
	// Command is false for the entries that Raft itself appends.
	Command bool
}

// A Machine is one instance of the state machine under test, with its methods adapted to a form that is common to all
// libraries.
type Machine struct {
	// Value is the user's own state machine, whose fields are compared for a failure report.
	Value any
	Read  func() any
	// Apply applies entries, and returns a response for each entry. The entries' data is a copy that belongs to Apply.
	Apply func([]Entry) ([]any, error)
	// Reclaim overwrites the memory that the last Apply was not allowed to keep. It is required if [Library.Lends] is
	// set.
	Reclaim func()
	// Snapshot captures the state, and returns the function that writes it.
	Snapshot func() (persist func() ([]byte, error), err error)
	Restore  func(index uint64, snapshot []byte) error
	// Open returns the index of the last command on disk. It is required if [Library.OnDisk] is set.
	Open func() (uint64, error)
	// Close releases the state machine's resources. It may be nil.
	Close func() error
}

// ErrDeclined is returned by a [Machine] that declines to take a snapshot, in a way that its library allows.
var ErrDeclined = errors.New("the snapshot was declined")
