package statemachine

import (
	"bytes"
	"io"

	"github.com/driftless-raft/driftless/raft"
)

// Streaming is the interface that an application implements to run its own state machine on a server, unless it uses
// package [github.com/driftless-raft/driftless/typed]. Pass the implementation to [Adapt] to get the [Machine] that
// servers take. Snapshots are written and read as streams, so the state may be larger than memory.
//
// The state machine must be deterministic, must not panic on any input, and must not keep or modify the byte slices
// that it receives. The package documentation explains these rules.
//
// Only one goroutine at a time calls the four methods, so they need no locks. Only the functions that Snapshot returns
// run concurrently with them.
type Streaming interface {
	// Apply executes the command of the committed log entry at index, and returns the response for the client. To
	// reject an invalid command, return a response that says so. The index increases from call to call, but may skip
	// numbers. The response must remain valid until the next call of the state machine, which may then reuse its
	// memory.
	Apply(index raft.Index, command []byte) []byte
	// Query returns the result of a read-only query, and must not change the state. The result must remain valid until
	// the next call of the state machine.
	Query(question []byte) []byte
	// Snapshot captures the current state, and returns a function that writes the captured state to a stream. It should
	// return quickly, because commands and reads are blocked until it does.
	//
	// The server calls write at most once, usually from another goroutine. Meanwhile it may apply commands, write other
	// snapshots or call Restore, none of which may affect what write writes.
	//
	// The function release frees what Snapshot has captured, such as a read transaction, and may be nil. Unless
	// Snapshot returns an error, the server calls release at the end, even if it has not called write.
	//
	// If Snapshot or write returns an error, only that snapshot or backup fails. The server keeps its log and tries
	// again.
	Snapshot() (write func(io.Writer) error, release func(), err error)
	// Restore replaces the whole state with a snapshot that write has written, possibly on another server. If the
	// snapshot is corrupt, reading it ends with an error instead of [io.EOF]. Restore does not have to read the stream
	// to its end. If Restore returns an error, the state machine is not used again.
	Restore(from io.Reader) error
}

// Adapt turns a [Streaming] state machine into a [Machine], which you can pass to a server or to package simtest.
//
// A server also finds the methods of [Durable] and [Versioned], and a Digest method, if m has them. A wrapper of your
// own hides those methods, so it is safer to name them in a [Declared].
//
// The result is meant for servers, which stream its snapshots. If you call its SnapshotBytes or Save method yourself,
// each call writes a whole snapshot into memory. Its Load method reports any error from Restore as [WrongFormat], and
// the state may have changed by then.
func Adapt(m Streaming) Machine { return &adapted{Streaming: m} }

// adapted implements [Machine] for a [Streaming] state machine. The methods of Machine need a snapshot's length before
// its bytes, so they buffer the snapshot in memory.
type adapted struct {
	Streaming

	restoreErr error
}

// RestoreError lets a server report why the last Load or LoadFrom has failed, since those return only a [Damage].
func (a *adapted) RestoreError() error { return a.restoreErr }

// Unwrap lets a server reach the [Streaming] state machine, to stream its snapshots and find its optional interfaces.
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
	a.restoreErr = a.Restore(from)
	if a.restoreErr != nil {
		return WrongFormat
	}
	if _, err := io.Copy(io.Discard, from); err != nil { // A decoder may stop before the end.
		return Truncated
	}
	return Intact
}

// A bufferedState holds the snapshot that a [Streaming] state machine has written, or the error that prevented it.
type bufferedState struct {
	source Machine
	bytes  bytes.Buffer
	err    error
}

// Source returns the state machine that was frozen, so that [Freeze] need not take a second snapshot to compare sizes.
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
