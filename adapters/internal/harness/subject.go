// Package harness tests state machines that were written for other Raft libraries.
//
// A simulated cluster yields a script: which server applies, snapshots, crashes and restores, and
// when. A runner makes those calls on the machines under test, and compares their answers with
// those of a reference machine that only applies the log. A failing script is shrunk, and then
// reported as three sentences and a Go test.
//
// It uses only exported names of the main module, so that users can upgrade that one alone.
package harness

import (
	"errors"
	"math/rand/v2"
)

// A Subject is a machine under test with its workload.
type Subject struct {
	Library
	// Start makes a machine. The directory is empty unless the library is OnDisk.
	Start   func(directory string) *Machine
	Command func(*rand.Rand) []byte
	// New and Read are the user's functions, whose source goes into the generated test.
	New, Read any
}

// A Library says how a Raft library calls its state machines.
type Library struct {
	// The names of the methods, for reports. Open is used if OnDisk is set.
	Apply, Snapshot, Persist, Restore, Open string
	// Lends names what Apply must not keep; empty if it may keep everything.
	Lends string

	Batches         bool // Apply takes several entries
	AllEntries      bool // Apply also gets entries that are not commands
	LatePersist     bool // Apply continues between Snapshot and Persist
	Fuzzy           bool // a snapshot may contain later commands, if applying them again does no harm
	ConcurrentReads bool // reads run during Apply and Restore
	OnDisk          bool // the state survives a restart

	// Code defines the templates "apply", "snapshot", "persist" and "restore", and if OnDisk is set
	// "open" and "close". Each writes a [call] as Go statements.
	Code string
	// Imports are the paths of the packages that Code uses, by name.
	Imports map[string]string
}

// An Entry is an entry of the log.
type Entry struct {
	Index   uint64
	Data    []byte
	Command bool // false for entries of Raft itself
}

// A Machine is one instance of the machine under test.
type Machine struct {
	Value any // the user's own, for its fields
	Read  func() any
	// Apply returns a response for each entry. It owns their data.
	Apply func([]Entry) ([]any, error)
	// Reclaim overwrites what the last Apply lent. It is set if the library lends anything.
	Reclaim func()
	// Snapshot captures the state, and returns the function that writes it.
	Snapshot func() (persist func() ([]byte, error), err error)
	Restore  func(index uint64, snapshot []byte) error
	// Open returns the index of the last command on disk. It is set if the library is OnDisk.
	Open func() (uint64, error)
	// Close is optional.
	Close func() error
}

// ErrDeclined is returned by a Machine that refuses a snapshot in a way that its library allows.
var ErrDeclined = errors.New("the snapshot was declined")
