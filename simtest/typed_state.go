package simtest

import (
	"encoding/binary"
	"encoding/json"
	"reflect"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/statemachine"
)

// The Save method of package typed decodes and verifies everything that it writes, which costs several times as much as
// the encoding. A typed snapshot consists of the state's JSON and the digest, so after most commands the test compares
// those two directly instead of calling Save.
const (
	// typedSnapshotInterval is longer than snapshotInterval, because a typed state machine's Save, Load and Freeze are
	// not the user's code.
	typedSnapshotInterval = 32
	// In seeds up to typedSavedSeedsMax, a typed state machine is saved after every command like any other state
	// machine, so that even a test with few seeds exercises Save.
	typedSavedSeedsMax = 4
)

// typedStateOf returns the state inside a state machine of package typed, or nil for any other state machine.
func typedStateOf(m statemachine.Machine) any { return stateInTyped(hosting.ProgramOf(m).Machine) }

// stateInTyped is [typedStateOf] for a value without a wrapper. It checks the type's package path, because importing
// package typed would link gRPC into every test, and because a type that embeds a typed state machine may save more than
// that state.
func stateInTyped(value any) any {
	machine, hasState := value.(interface{ State() any })
	if t := reflect.TypeOf(value); hasState && t.Kind() == reflect.Pointer &&
		t.Elem().PkgPath() == "github.com/driftless-raft/driftless/typed" {
		return machine.State()
	}
	return nil
}

// mayCompareJSON reports whether this run can do without a snapshot after each command. A run with an old version
// can't, because the old version loads every snapshot.
func (r *subjectRun) mayCompareJSON() bool {
	return r.seed > typedSavedSeedsMax && r.old == nil && typedStateOf(r.shadow) != nil
}

// stateOf returns the bytes by which state machines are compared. They are a snapshot, unless the run compares JSON.
func (r *subjectRun) stateOf(where string, m statemachine.Machine) (state []byte) {
	if !r.comparesJSON {
		return r.save(where, m)
	}
	var err error
	r.catchPanic(where+": "+r.names.save, func() {
		state, err = json.Marshal(typedStateOf(m))
		state = binary.LittleEndian.AppendUint64(state, hosting.ProgramOf(m).Digest())
	})
	if err != nil || statemachine.FrameBytes+len(state) > r.subject.SnapshotBytes {
		// Saving reports which invariant the state violates.
		r.save(where, m)
	}
	return state
}

// snapshotOf returns a snapshot of m. The argument state is what [subjectRun.stateOf] has just returned for m.
func (r *subjectRun) snapshotOf(where string, m statemachine.Machine, state []byte) snapshot {
	if r.comparesJSON {
		return snapshot{saved: r.save(where, m), state: state}
	}
	return snapshot{saved: state, state: state}
}
