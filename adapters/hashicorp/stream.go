package hashicorp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	hraft "github.com/hashicorp/raft"

	"github.com/driftless-raft/driftless/adapters/internal/fsmcall"
	"github.com/driftless-raft/driftless/statemachine"
)

// The methods in this file make the adapter a statemachine.Streaming.

var (
	errPersisting  = errors.New("the FSM is writing another snapshot or backup: try again later")
	errNilSnapshot = errors.New("it returned nil and no error: return a snapshot, even of an empty state")
)

// Snapshot calls the FSM's Snapshot method. Without [Config.BackgroundPersist], it also calls Persist before it
// returns, so that no other call can reach the FSM in between.
func (m *machine) Snapshot() (write func(io.Writer) error, release func(), err error) {
	taken, err := m.takeSnapshot()
	if err != nil {
		return nil, nil, err
	}
	takenAt := time.Now()
	persist := func(to io.Writer) error {
		return m.logged("FSMSnapshot.Persist", fsmcall.PersistTo(to, taken, takenAt))
	}
	if m.config.BackgroundPersist {
		m.persisting.Store(true)
		return m.framed(persist), func() { m.releaseInBackground(taken) }, nil
	}
	defer taken.Release()
	kept := &spool{memoryBytes: spoolMemoryBytes}
	if err := persist(kept); err != nil {
		kept.discard()
		return nil, nil, err
	}
	return m.framed(kept.copyTo), kept.discard, nil
}

// takeSnapshot calls the FSM's Snapshot method. It never returns a nil snapshot without an error.
func (m *machine) takeSnapshot() (hraft.FSMSnapshot, error) {
	if m.persisting.Load() {
		return nil, errPersisting
	}
	taken, err := m.config.FSM.Snapshot()
	if err == nil && taken == nil {
		err = errNilSnapshot
	}
	return taken, m.logged("FSM.Snapshot", err)
}

// releaseInBackground releases a snapshot that has stayed open after Snapshot returned, and logs any panic. A server
// survives a panic in Snapshot or Persist, but not in the release function. Release would panic if the FSM had returned
// a nil pointer as its snapshot.
func (m *machine) releaseInBackground(taken hraft.FSMSnapshot) {
	defer m.persisting.Store(false)
	defer func() {
		cause := recover()
		if cause != nil {
			m.config.Logger.Error("FSMSnapshot.Release panicked", "error", cause)
		}
	}()
	taken.Release()
}

// framed returns a function that writes a whole snapshot, given the function that writes the FSM's part.
func (m *machine) framed(body func(io.Writer) error) func(io.Writer) error {
	return func(to io.Writer) error {
		_, err := format.Write(to, statemachine.UnknownLength, func(to io.Writer) error {
			if err := binary.Write(to, binary.LittleEndian, m.config.IndexOffset); err != nil {
				return err
			}
			return body(to)
		})
		return err
	}
}

func (m *machine) logged(method string, err error) error {
	if err != nil {
		err = fmt.Errorf("%s: %w", method, err)
		m.config.Logger.Error("the FSM took no snapshot", "error", err)
	}
	return err
}

// Restore implements [statemachine.Streaming]. It calls LoadFrom, and converts any damage to an error.
func (m *machine) Restore(from io.Reader) error {
	if damage := m.LoadFrom(from); damage != statemachine.Intact {
		return errors.New(damage.String())
	}
	return nil
}
