package simtest

import (
	"bytes"
	"fmt"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/statemachine"
)

// freeze begins a snapshot as a real server does, through the state machine's optional interfaces, which the simulated
// servers never call. The caller applies the next command and then calls end, which writes the snapshot and checks that
// it still has the earlier state.
func (v *subjectRun) freeze(where string, m statemachine.Machine) (end func()) {
	switch m.(type) {
	case statemachine.Freezer, statemachine.StreamLoader, statemachine.Digester,
		statemachine.Declared, *statemachine.Declared:
	default:
		return func() {}
	}
	state, digest := v.save(where, m), v.digest(where, m)
	var frozen hosting.Frozen
	v.catchPanic(where+": "+v.names.freeze, func() { frozen = hosting.ProgramOf(m).Freeze() })
	v.streamed = v.receiver(v.streamed)
	twin := v.streamed
	return func() {
		v.loadFrozen(where, twin, frozen)
		if v.failed {
			return
		}
		if loaded := v.save(where, twin); !v.failed && !bytes.Equal(state, loaded) {
			v.checkSaveIsStable(where, twin)
			v.fail(snapshotRule, fmt.Sprintf("%s: a frozen state, written after the command, is loaded as another: %s. "+
				"Does %s share memory that Apply changes, or %s leave something out or keep earlier state?",
				where, difference(state, loaded), v.names.freeze, v.names.loadFrom))
		}
		if loaded := v.digest(where, twin); !v.failed && loaded != digest {
			v.fail(snapshotRule, fmt.Sprintf("%s: Digest is %x, and %x once the same state is saved and loaded, perhaps over an earlier one", where, digest, loaded))
		}
	}
}

// loadFrozen writes a frozen state to a stream, and has m load that stream.
func (v *subjectRun) loadFrozen(where string, m statemachine.Machine, frozen hosting.Frozen) {
	if v.failed {
		return
	}
	var stream bytes.Buffer
	var err error
	size := frozen.Bytes
	v.catchPanic(where+": the frozen state", func() {
		defer frozen.Release()
		err = frozen.Write(&stream)
	})
	switch {
	case v.failed:
	case err != nil:
		v.fail(snapshotRule, fmt.Sprintf("%s: the frozen state can't be written: %v", where, err))
	case size != uint64(stream.Len()) && size != statemachine.UnknownLength:
		v.fail(snapshotRule, fmt.Sprintf("%s: the frozen state says %d bytes, and wrote %d. Does %s share memory that Apply changes?",
			where, size, stream.Len(), v.names.freeze))
	default:
		damage := statemachine.Intact
		v.catchPanic(where+": "+v.names.loadFrom, func() { damage = statemachine.LoadState(m, &stream) })
		if !v.failed && damage != statemachine.Intact {
			v.fail(snapshotRule, fmt.Sprintf("%s: the state machine refuses what its frozen state wrote: %v", where, whyRefused(m, damage)))
		}
	}
}

func (v *subjectRun) digest(where string, m statemachine.Machine) (digest uint64) {
	v.catchPanic(where+": Digest", func() { digest = hosting.ProgramOf(m).Digest() })
	return digest
}
