package statemachine

import (
	"bytes"
	"io"

	"github.com/driftless-raft/driftless/raft"
)

// A Streaming machine writes its snapshots as streams, so its state may be larger than memory. [Adapt] makes a
// [Machine] of it.
type Streaming interface {
	// Apply and Query are those of [Machine].
	Apply(index raft.Index, command []byte) []byte
	Query(question []byte) []byte
	// Snapshot captures the present state, and should return soon. Another goroutine calls write at most once, while
	// commands are applied, other snapshots are written, or a state is restored. Unless there is an error, release is
	// called in the end, even if write is not. It may be nil.
	Snapshot() (write func(io.Writer) error, release func(), err error)
	// Restore replaces the state by one that was written. The stream ends with an error if it is damaged. A machine
	// that returns an error is not used any more.
	Restore(from io.Reader) error
}

// Adapt returns the [Machine] of a streaming one. Servers find the methods of [Durable] and [Versioned], and Digest, at
// the given machine. A wrapper of your own hides them, unless you name them in a [Declared].
func Adapt(m Streaming) Machine { return &adapted{m} }

// An adapted machine saves into memory where a caller needs the length of a snapshot first.
type adapted struct{ Streaming }

// Unwrap returns the streaming machine.
func (a *adapted) Unwrap() Streaming { return a.Streaming }

// Freeze implements [Freezer].
func (a *adapted) Freeze() State {
	s := &bufferedState{source: a}
	write, release, err := a.Snapshot()
	s.err = err
	if err != nil {
		return s
	}
	if release != nil {
		defer release()
	}
	s.err = write(&s.bytes)
	return s
}

// SnapshotBytes implements [Machine].
func (a *adapted) SnapshotBytes() int { return a.Freeze().SnapshotBytes() }

// Save implements [Machine].
func (a *adapted) Save(into []byte) int { return a.Freeze().Save(into) }

// Load implements [Machine].
func (a *adapted) Load(from []byte) Damage { return a.LoadFrom(bytes.NewReader(from)) }

// LoadFrom implements [StreamLoader].
func (a *adapted) LoadFrom(from io.Reader) Damage {
	if a.Restore(from) != nil {
		return WrongFormat
	}
	if _, err := io.Copy(io.Discard, from); err != nil { // A decoder may stop before the end.
		return Truncated
	}
	return Intact
}

// A bufferedState is what a streaming machine has written, or why it has not.
type bufferedState struct {
	source Machine
	bytes  bytes.Buffer
	err    error
}

// Source returns the machine, for [Freeze].
func (s *bufferedState) Source() Machine { return s.source }

// SnapshotBytes implements [State].
func (s *bufferedState) SnapshotBytes() int {
	if s.err != nil {
		return 1 // With 0, the failure would pass for an empty state.
	}
	return s.bytes.Len()
}

// Save implements [State].
func (s *bufferedState) Save(into []byte) int {
	if s.err != nil || len(into) < s.bytes.Len() {
		return 0
	}
	return copy(into, s.bytes.Bytes())
}

// WriteTo implements [io.WriterTo].
func (s *bufferedState) WriteTo(to io.Writer) (int64, error) {
	if s.err != nil {
		return 0, s.err
	}
	return bytes.NewReader(s.bytes.Bytes()).WriteTo(to)
}
