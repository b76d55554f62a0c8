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
func (r *subjectRun) freeze(where string, m statemachine.Machine) (end func()) {
	switch m.(type) {
	case statemachine.Freezer, statemachine.StreamLoader, statemachine.Digester,
		statemachine.Declared, *statemachine.Declared:
	default:
		return func() {}
	}
	state := r.save(where, m)
	digest := r.digest(where, m)
	var frozen hosting.Frozen
	r.catchPanic(where+": "+r.names.freeze, func() { frozen = hosting.ProgramOf(m).Freeze() })
	r.streamed = r.receiver(r.streamed)
	twin := r.streamed
	return func() {
		r.loadFrozen(where, twin, frozen)
		if r.failed {
			return
		}
		if loaded := r.save(where, twin); !r.failed && !bytes.Equal(state, loaded) {
			r.checkSaveIsStable(where, twin)
			r.fail(snapshotRule, fmt.Sprintf("%s: a frozen state, written after the command, is loaded as another: %s. "+
				"Does %s share memory that Apply changes, or %s leave something out or keep earlier state?",
				where, difference(state, loaded), r.names.freeze, r.names.loadFrom))
		}
		if loaded := r.digest(where, twin); !r.failed && loaded != digest {
			r.fail(snapshotRule, fmt.Sprintf("%s: Digest is %x, and %x once the same state is saved and loaded, "+
				"perhaps over an earlier one",
				where, digest, loaded))
		}
	}
}

// loadFrozen writes a frozen state to a stream, and has m load that stream.
func (r *subjectRun) loadFrozen(where string, m statemachine.Machine, frozen hosting.Frozen) {
	if r.failed {
		return
	}
	var stream bytes.Buffer
	var err error
	size := frozen.Bytes
	r.catchPanic(where+": the frozen state", func() {
		defer frozen.Release()
		err = frozen.Write(&stream)
	})
	switch {
	case r.failed:
	case err != nil:
		r.fail(snapshotRule, fmt.Sprintf("%s: the frozen state can't be written: %v", where, err))
	case size != uint64(stream.Len()) && size != statemachine.UnknownLength:
		r.fail(snapshotRule, fmt.Sprintf("%s: the frozen state says %d bytes, and wrote %d. Does %s share memory that Apply changes?",
			where, size, stream.Len(), r.names.freeze))
	default:
		damage := statemachine.Intact
		r.catchPanic(where+": "+r.names.loadFrom, func() { damage = statemachine.LoadState(m, &stream) })
		if !r.failed && damage != statemachine.Intact {
			r.fail(snapshotRule, fmt.Sprintf("%s: the state machine refuses what its frozen state wrote: %v", where, whyRefused(m, damage)))
		}
	}
}

func (r *subjectRun) digest(where string, m statemachine.Machine) (digest uint64) {
	r.catchPanic(where+": Digest", func() { digest = hosting.ProgramOf(m).Digest() })
	return digest
}
