package world

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"

	"github.com/driftless-raft/driftless/statemachine"
)

// stampBytes is the length of the random prefix that snapshots have if the plan sets VaryingBytes. The prefix imitates the
// iteration order of a map, or a timestamp in a database's header: it changes the snapshot's bytes, but not the state.
const stampBytes = 8

// A savedState is the content of a custom state machine's snapshot: an optional random prefix, followed by the store.
type savedState struct {
	stamp []byte
	store statemachine.State
	host  *Machine
}

var errSnapshotFails = errors.New("a bug of the program keeps it from saving its state")

func (m *customMachine) stamped(store statemachine.State) savedState {
	s := savedState{store: store, host: m.host}
	if m.host.world.Plan.Cluster.VaryingBytes {
		s.stamp = binary.LittleEndian.AppendUint64(nil, rand.Uint64())
	}
	return s
}

func (m *customMachine) load(from io.Reader) statemachine.Damage {
	if m.host.FailsToLoad {
		return statemachine.Truncated
	}
	if m.host.world.Plan.Cluster.VaryingBytes {
		_, err := io.CopyN(io.Discard, from, stampBytes)
		if err != nil {
			return statemachine.Truncated
		}
	}
	return m.store.LoadStream(from)
}

// mustFail reports whether a hardship makes this attempt to save the state fail, and records such a failure.
func (s savedState) mustFail() bool {
	if s.host.FailingSnapshots == 0 {
		return false
	}
	s.host.HasFailedToSave = true
	return true
}

// SnapshotBytes implements [statemachine.State].
func (s savedState) SnapshotBytes() int { return len(s.stamp) + s.store.SnapshotBytes() }

// Save implements [statemachine.State].
func (s savedState) Save(into []byte) int {
	if len(into) < s.SnapshotBytes() || s.mustFail() {
		return 0
	}
	return copy(into, s.stamp) + s.store.Save(into[len(s.stamp):])
}

// WriteTo implements [io.WriterTo].
func (s savedState) WriteTo(to io.Writer) (int64, error) {
	if s.mustFail() {
		return 0, errSnapshotFails
	}
	stamped, err := bytes.NewReader(s.stamp).WriteTo(to)
	if err != nil {
		return stamped, err
	}
	return int64(s.SnapshotBytes()), statemachine.WriteState(s.store, to)
}
