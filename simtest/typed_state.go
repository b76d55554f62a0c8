package simtest

import (
	"encoding/binary"
	"encoding/json"
	"reflect"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/statemachine"
)

// The Save of package typed decodes and compares all that it writes, which costs several times as much as the encoding.
// Its snapshot is the JSON of the state and the digest, so those two are compared after each command in its place.
const (
	// typedSnapshotInterval is longer than snapshotInterval, since Save, Load and Freeze are not the user's code.
	typedSnapshotInterval = 32
	// Up to this seed a typed machine is treated like any other, so that a test with few seeds saves it often enough.
	typedSavedSeedsMax = 4
)

// typedStateOf returns the state of a machine of package typed, or nil. It goes by the type's name, because importing that
// package would link gRPC into every test, and because a type that embeds the machine may save more than it.
func typedStateOf(m statemachine.Machine) any {
	m = hosting.ProgramOf(m).Machine
	machine, hasState := m.(interface{ State() any })
	if t := reflect.TypeOf(m); hasState && t.Kind() == reflect.Pointer &&
		t.Elem().PkgPath() == "github.com/driftless-raft/driftless/typed" {
		return machine.State()
	}
	return nil
}

// mayCompareJSON reports whether this run can do without a snapshot after each command. An old version loads each one.
func (v *subjectRun) mayCompareJSON() bool {
	return v.seed > typedSavedSeedsMax && v.old == nil && typedStateOf(v.shadow) != nil
}

// stateOf returns the bytes by which machines are compared: a snapshot, unless the run compares JSON.
func (v *subjectRun) stateOf(where string, m statemachine.Machine) (state []byte) {
	if !v.comparesJSON {
		return v.save(where, m)
	}
	var err error
	v.catchPanic(where+": Save", func() {
		state, err = json.Marshal(typedStateOf(m))
		state = binary.LittleEndian.AppendUint64(state, hosting.ProgramOf(m).Digest())
	})
	if err != nil || statemachine.FrameBytes+len(state) > v.subject.SnapshotBytes {
		v.save(where, m) // It names the rule that the state breaks.
	}
	return state
}

// snapshotOf returns a snapshot of a machine, given what [subjectRun.stateOf] has just returned for it.
func (v *subjectRun) snapshotOf(where string, m statemachine.Machine, state []byte) snapshot {
	if v.comparesJSON {
		return snapshot{saved: v.save(where, m), state: state}
	}
	return snapshot{saved: state, state: state}
}
