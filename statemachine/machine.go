// Package statemachine defines the interfaces of a replicated state machine. A state machine applies commands in log
// order and returns a response for each command. It can also save its whole state to a snapshot, and load the state
// again.
//
// To run on a server, implement the four methods of [Streaming]:
//
//	s, err := service.New(&service.Config{Machine: statemachine.Adapt(machine), …})
//
// Also implement [Durable] if the state machine keeps its state in a database, and implement [Versioned] before you
// introduce a new kind of command. List these optional interfaces in a [Declared], so that the compiler checks them
// and no wrapper hides them.
//
// If your state is a small Go value, [github.com/driftless-raft/driftless/typed] implements the state machine for
// you. On a board, which has no heap, implement [Machine] directly.
//
// Only one goroutine at a time calls a state machine, unless the documentation of a method states otherwise.
//
// Stable: programs that use this package keep working in every later release.
package statemachine

import "github.com/driftless-raft/driftless/raft"

// Machine is a replicated state machine. What it does depends on its state and its
// arguments alone: no clock, no randomness, no order of a map. It never panics,
// whatever the bytes it is given: they may come from a client or from a disk. They are
// valid only during the call: it must copy those that it keeps. It must not change them:
// those of a command are the log's, and may yet be sent to a follower.
type Machine interface {
	// Apply executes the command of a committed entry and returns the response.
	// Indexes rise from call to call. The response is valid until the next call.
	Apply(index raft.Index, command []byte) []byte
	// Query answers a question without changing anything. When it may be asked is
	// decided by [raft.Driver.Read]. The answer is valid until the next call.
	Query(question []byte) []byte
	// SnapshotBytes is how many bytes Save would write now. 0 means an empty state, for
	// which the log is cut, except on boards. If the state can't be encoded, return more, and 0 from Save.
	SnapshotBytes() int
	// Save writes the whole state and returns how many bytes it took, or 0 if they
	// don't fit. Equal states are saved as equal bytes on every machine.
	Save(into []byte) int
	// Load replaces the state by a saved one. Bytes that are no such state are
	// refused, and nothing is changed.
	Load(from []byte) Damage
}

// Damage says why bytes were refused as a snapshot. Intact is no damage.
type Damage uint8

// The kinds of damage.
const (
	Intact Damage = iota
	// Truncated: there are fewer bytes than the snapshot's own lengths say, or more.
	Truncated
	// WrongFormat: this is a snapshot of another kind of machine, or none at all.
	WrongFormat
	// UnknownVersion: the format is newer than this code.
	UnknownVersion
	// WrongChecksum: the bytes are not those that were saved.
	WrongChecksum
	// WrongShape: the machine that saved it had a larger capacity than this one has
	// memory for, or another one that it can't continue with.
	WrongShape
	// Contradictory: the checksum is right, but no machine has such a state.
	Contradictory
)

// String returns a sentence about the damage.
func (d Damage) String() string {
	switch d {
	case Intact:
		return "the snapshot is intact"
	case Truncated:
		return "the snapshot is shorter or longer than it says"
	case WrongFormat:
		return "the bytes are no snapshot of this kind of machine"
	case UnknownVersion:
		return "the snapshot's format is newer than this program: use the one that wrote it, or a newer one"
	case WrongChecksum:
		return "the snapshot's checksum is wrong"
	case WrongShape:
		return "the snapshot is of a machine with a larger capacity than this one: give it as much memory"
	case Contradictory:
		return "the snapshot holds a state that no machine can be in"
	}
	return "unknown damage"
}
