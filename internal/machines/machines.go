// Package machines treats all state machines alike, whichever optional methods they have. It also says what a server
// asks of the machine of package service, which has sessions around a program's machine or the store.
package machines

import (
	"fmt"
	"io"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// As returns the optional methods of a machine, or of the one that [statemachine.Adapt] was given.
func As[T any](m statemachine.Machine) (T, bool) {
	if adapted, is := m.(interface{ Unwrap() statemachine.Streaming }); is {
		methods, has := adapted.Unwrap().(T)
		return methods, has
	}
	methods, has := m.(T)
	return methods, has
}

// Digest returns a machine's digest of its state, or 0 if it keeps none.
func Digest(m statemachine.Machine) uint64 {
	if keeps, is := As[interface{ Digest() uint64 }](m); is {
		return keeps.Digest()
	}
	return 0
}

// Version returns the newest version that a machine supports.
func Version(m statemachine.Machine) uint32 {
	if versioned, is := As[statemachine.Versioned](m); is {
		return max(1, versioned.Version())
	}
	return 1
}

// A Frozen state can be written by another goroutine while its machine continues. Release must be called once.
type Frozen struct {
	Bytes   uint64 // or [statemachine.UnknownLength]
	Write   func(io.Writer) error
	Release func()
}

// Freeze captures a machine's state. A failure shows when that is written.
func Freeze(m statemachine.Machine) Frozen {
	streaming, is := As[statemachine.Streaming](m)
	if !is {
		return FreezeMeasured(m)
	}
	frozen := Frozen{Bytes: statemachine.UnknownLength, Release: func() {}}
	write, release, err := streaming.Snapshot()
	if frozen.Write = write; err != nil {
		frozen.Write = func(io.Writer) error { return err }
	} else if release != nil {
		frozen.Release = release
	}
	return frozen
}

// FreezeMeasured is Freeze with a known length, which releases before 0.8.0 need.
func FreezeMeasured(m statemachine.Machine) Frozen {
	state := statemachine.Freeze(m)
	write := func(to io.Writer) error { return statemachine.WriteState(state, to) }
	return Frozen{Bytes: uint64(state.SnapshotBytes()), Write: write, Release: func() {}}
}

// WriteChecked is Write, and fails if the machine writes another length than it has said.
func (f Frozen) WriteChecked(to io.Writer) error {
	counted := &countingWriter{to: to}
	err := f.Write(counted)
	if err == nil && f.Bytes != statemachine.UnknownLength && counted.bytes != f.Bytes {
		return fmt.Errorf("the state machine was to save %d bytes, and has saved %d", f.Bytes, counted.bytes)
	}
	return err
}

type countingWriter struct {
	to    io.Writer
	bytes uint64
}

// Write implements [io.Writer].
func (w *countingWriter) Write(b []byte) (int, error) {
	w.bytes += uint64(len(b))
	return w.to.Write(b)
}

// Framed returns the state in a frame, behind a head.
func (f Frozen) Framed(format *statemachine.Format, head []byte) Frozen {
	framed, body := f, f.Bytes
	if body != statemachine.UnknownLength {
		body += uint64(len(head))
		framed.Bytes = statemachine.FrameBytes + body
	}
	framed.Write = func(to io.Writer) error {
		_, err := format.Write(to, body, func(to io.Writer) error {
			if _, err := to.Write(head); err != nil {
				return err
			}
			return f.Write(to)
		})
		return err
	}
	return framed
}

// Load replaces a machine's state by all of a stream. The error is the machine's own reason for the damage, if any.
func Load(m statemachine.Machine, from io.Reader) (statemachine.Damage, error) {
	streaming, is := As[statemachine.Streaming](m)
	if !is {
		return statemachine.LoadState(m, from), nil
	}
	if err := streaming.Restore(from); err != nil {
		return statemachine.WrongFormat, err
	}
	if _, err := io.Copy(io.Discard, from); err != nil { // A decoder may stop before the end.
		return statemachine.Truncated, err
	}
	return statemachine.Intact, nil
}

// A Batcher is told the commands of the next calls of Apply, and may carry them all out at once. Nothing else is called
// in between but Digest. The adapter for hashicorp/raft is one.
type Batcher interface {
	ExpectBatch(indexes []raft.Index, commands [][]byte)
}
