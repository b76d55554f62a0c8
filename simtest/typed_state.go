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
	// typedSavedSeedsMax is the highest seed at which a typed state machine is treated like any other, so that a test
	// with few seeds still saves it often enough.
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
func (v *subjectRun) mayCompareJSON() bool {
	return v.seed > typedSavedSeedsMax && v.old == nil && typedStateOf(v.shadow) != nil
}

// stateOf returns the bytes by which state machines are compared. They are a snapshot, unless the run compares JSON.
func (v *subjectRun) stateOf(where string, m statemachine.Machine) (state []byte) {
	if !v.comparesJSON {
		return v.save(where, m)
	}
	var err error
	v.catchPanic(where+": "+v.names.save, func() {
		state, err = json.Marshal(typedStateOf(m))
		state = binary.LittleEndian.AppendUint64(state, hosting.ProgramOf(m).Digest())
	})
	if err != nil || statemachine.FrameBytes+len(state) > v.subject.SnapshotBytes {
		// Saving reports which invariant the state violates.
		v.save(where, m)
	}
	return state
}

// snapshotOf returns a snapshot of m. The argument state is what [subjectRun.stateOf] has just returned for m.
func (v *subjectRun) snapshotOf(where string, m statemachine.Machine, state []byte) snapshot {
	if v.comparesJSON {
		return snapshot{saved: v.save(where, m), state: state}
	}
	return snapshot{saved: state, state: state}
}
