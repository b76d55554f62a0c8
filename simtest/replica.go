package simtest

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A replica wraps the subject's state machine on one simulated server, and checks every call. It implements
// [statemachine.Machine].
type replica struct {
	run     *subjectRun
	machine statemachine.Machine
	server  int
}

// Apply implements [statemachine.Machine].
func (r *replica) Apply(index raft.Index, command []byte) []byte {
	v := r.run
	if v.failed {
		return nil
	}
	where := fmt.Sprintf("server %d, command %d", r.server, index)
	step, isFirst := step{server: r.server}, v.stepAt(index).server == 0
	if isFirst {
		step.response, step.state = v.apply(where, r.machine, index, command)
	} else {
		step.response, step.state = r.applyAgain(where, index, command)
	}
	v.noteResponse(r.server, isFirst, command, step.response)
	if v.failed {
		return nil
	}
	v.check(where, r.machine)
	v.compare(r.machine, index, command, &step)
	return step.response
}

// Query implements [statemachine.Machine].
func (r *replica) Query(question []byte) []byte {
	v := r.run
	if v.failed {
		return nil
	}
	where := fmt.Sprintf("server %d", r.server)
	before := v.snapshotOf(where, r.machine, v.stateOf(where, r.machine))
	answer := v.query(where, r.machine, question)
	if after := v.stateOf(where, r.machine); !v.failed && !bytes.Equal(before.state, after) {
		v.checkSaveIsStable(where, r.machine)
		v.fail(queryRule, fmt.Sprintf("%s: Query changed the state: %s", where, difference(before.state, after)))
	}
	v.askAgain(where, r.machine, question, answer)
	v.asked = v.receiver(v.asked)
	v.loadInto(where, v.asked, before)
	if reloaded := v.query(where, v.asked, question); !v.failed && !bytes.Equal(answer, reloaded) {
		v.failNamingFields(snapshotRule, fmt.Sprintf("%s: the query %s returns %s, and %s after %[5]s and %[6]s: does "+
			"%[5]s leave something out, or %[6]s, or does %[6]s keep earlier state?",
			where, quoteBytes(question), quoteBytes(answer), quoteBytes(reloaded), v.names.save, v.names.load))
	}
	return answer
}

// SnapshotBytes implements [statemachine.Machine].
func (r *replica) SnapshotBytes() (size int) {
	r.run.catchPanic(r.run.names.size, func() { size = r.machine.SnapshotBytes() })
	return size
}

// Save implements [statemachine.Machine].
func (r *replica) Save(into []byte) (size int) {
	r.run.catchPanic(r.run.names.save, func() { size = r.machine.Save(into) })
	return size
}

// Load implements [statemachine.Machine].
func (r *replica) Load(from []byte) statemachine.Damage {
	v := r.run
	v.recent.add(v.host, r.server, loaded, nil)
	where := fmt.Sprintf("server %d", r.server)
	v.loadUnchecked(where, r.machine, from)
	v.checkLoaded(where, r.machine, from, v.save(where, r.machine))
	return statemachine.Intact
}

// apply applies a command, checks that the state machine neither modifies nor retains the command's bytes, and returns
// the response and the new state.
func (v *subjectRun) apply(where string, m statemachine.Machine, index raft.Index, command []byte) (response, state []byte) {
	response, borrowed := v.lend(where, m, index, command)
	// A typed state machine gets only decoded commands, so it can't retain the command's bytes.
	if v.takesSnapshotAt(index) && !v.comparesJSON {
		state = v.save(where, m)
		v.saveAgain(where, m, state)
	}
	v.poison(borrowed)
	after := v.stateOf(where, m)
	if state != nil && !v.failed && !bytes.Equal(state, after) {
		v.checkSaveIsStable(where, m)
		v.fail(replicaRule, fmt.Sprintf("%s: Apply keeps bytes of the command that it was lent: %s. It must copy them.", where, difference(state, after)))
	}
	return response, after
}

// applyAgain applies a command on which the first server and the shadow have already agreed. It usually returns no
// state, because saving takes far longer than applying. A difference that matters either lasts until the next
// comparison or shows in a response.
func (r *replica) applyAgain(where string, index raft.Index, command []byte) (response, state []byte) {
	v := r.run
	response, borrowed := v.lend(where, r.machine, index, command)
	v.poison(borrowed)
	if v.takesSnapshotAt(index) {
		state = v.stateOf(where, r.machine)
	}
	return response, state
}

// lend applies a copy of a command, and checks that the state machine does not modify the copy. It returns the copy
// too, so that the caller can overwrite it.
func (v *subjectRun) lend(where string, m statemachine.Machine, index raft.Index, command []byte) (response, lent []byte) {
	lent = slices.Clone(command)
	v.catchPanic(where+": Apply", func() { response = slices.Clone(m.Apply(index, lent)) })
	if !v.failed && !bytes.Equal(lent, command) {
		v.fail(replicaRule, where+": Apply changes the command that it was lent, which a follower may yet be sent. It must work on a copy.")
	}
	return response, lent
}

// noteResponse checks the length of a response. If the server is the first to apply the command, it also logs the event
// for failure reports.
func (v *subjectRun) noteResponse(server int, isFirst bool, command, response []byte) {
	if isFirst {
		o := v.operationOf(command)
		o.Response, o.Unknown = response, v.failed
		v.recent.add(v.host, server, applied, &o)
	}
	if len(response) > v.subject.ResponseBytes {
		v.fail(sizeRule, fmt.Sprintf("a response of %d bytes, but Subject.ResponseBytes is %d: raise it", len(response), v.subject.ResponseBytes))
	}
}

// askAgain checks that repeating a query gives the same result.
func (v *subjectRun) askAgain(where string, m statemachine.Machine, question, answer []byte) {
	if again := v.query(where, m, question); !v.failed && !bytes.Equal(answer, again) {
		v.fail(queryRule, fmt.Sprintf("%s: the same query returned %s and then %s", where, quoteBytes(answer), quoteBytes(again)))
	}
}

// query runs a query and then overwrites its bytes.
func (v *subjectRun) query(where string, m statemachine.Machine, question []byte) []byte {
	var answer []byte
	borrowed := slices.Clone(question)
	v.catchPanic(where+": Query", func() { answer = slices.Clone(m.Query(borrowed)) })
	v.poison(borrowed)
	return answer
}

// poison overwrites a buffer that the state machine has been given, to expose a state machine that retains the buffer.
// Each call writes a different byte.
func (v *subjectRun) poison(b []byte) {
	v.poisonByte++
	for i := range b {
		b[i] = v.poisonByte
	}
}

// save returns a snapshot of a state machine, and checks the snapshot's size.
func (v *subjectRun) save(where string, m statemachine.Machine) []byte {
	var state []byte
	size, written := 0, 0
	v.catchPanic(where+": "+v.names.save, func() {
		size = m.SnapshotBytes()
		state = make([]byte, max(size, 0))
		written = m.Save(state)
	})
	switch {
	case v.failed:
	case size != written:
		v.fail(snapshotRule, where+": "+v.describeWrongSize(where, m, size, written))
	case size > v.subject.SnapshotBytes:
		v.fail(sizeRule, fmt.Sprintf("%s: a state of %d bytes, but Subject.SnapshotBytes is %d: raise it", where, size, v.subject.SnapshotBytes))
	}
	return state
}

// describeWrongSize says why a state machine has announced one size, and has written another.
func (v *subjectRun) describeWrongSize(where string, m statemachine.Machine, size, written int) string {
	switch reason := v.whyNotSaved(where, m); {
	case v.names == machineNames:
		return fmt.Sprintf("SnapshotBytes says %d, and Save wrote %d%s", size, written, reason)
	case reason != "":
		return v.names.save + " has failed" + reason
	}
	return v.names.save + " wrote the same state with another length the second time. Does it write the time, or range over a map?"
}

// whyNotSaved returns the error with which a state machine's frozen state fails to be written, because Save can't
// return an error.
func (v *subjectRun) whyNotSaved(where string, m statemachine.Machine) (reason string) {
	v.catchPanic(where+": "+v.names.freeze, func() {
		if frozen, streams := statemachine.Freeze(m).(io.WriterTo); streams {
			if _, err := frozen.WriteTo(io.Discard); err != nil {
				reason = ": " + err.Error()
			}
		}
	})
	return reason
}

// A snapshot holds the bytes that Save wrote, and the result of [subjectRun.stateOf] that a state machine must have
// after loading them.
type snapshot struct{ saved, state []byte }

// load creates a new state machine from a snapshot. It does not compare the result, because the snapshot has already
// been checked with another state machine.
func (v *subjectRun) load(where string, saved []byte) statemachine.Machine {
	var m statemachine.Machine
	v.catchPanic("New", func() { m = v.subject.New() })
	v.loadUnchecked(where, m, saved)
	return m
}

// loadInto loads a snapshot, and checks that the state machine then has the state that was saved.
func (v *subjectRun) loadInto(where string, m statemachine.Machine, from snapshot) {
	v.loadUnchecked(where, m, from.saved)
	v.checkLoaded(where, m, from.state, v.stateOf(where, m))
}

func (v *subjectRun) loadUnchecked(where string, m statemachine.Machine, saved []byte) {
	if v.failed {
		return
	}
	damage := statemachine.Intact
	borrowed := slices.Clone(saved)
	v.catchPanic(where+": "+v.names.load, func() { damage = m.Load(borrowed) })
	v.poison(borrowed)
	if !v.failed && damage != statemachine.Intact {
		v.fail(snapshotRule, fmt.Sprintf("%s: %s refuses what %s wrote: %v", where, v.names.load, v.names.save, whyRefused(m, damage)))
	}
}

// whyRefused returns the error of the user's Restore method if there is one, because an adapter calls every error damage.
func whyRefused(m statemachine.Machine, damage statemachine.Damage) any {
	if _, err := hosting.ProgramOf(m).Explain(damage); err != nil {
		return err
	}
	return damage
}

// checkLoaded compares the state that was saved with again, which is the state of m after Load.
func (v *subjectRun) checkLoaded(where string, m statemachine.Machine, state, again []byte) {
	if !v.failed && !bytes.Equal(state, again) {
		v.checkSaveIsStable(where, m)
		v.failNamingFields(snapshotRule, fmt.Sprintf("%s: what was loaded is saved as other bytes: %s. "+
			"Does %s leave something out, or keep earlier state or bytes that it was lent?", where, difference(state, again), v.names.load))
	}
}

// check calls the subject's Check function.
func (v *subjectRun) check(where string, m statemachine.Machine) {
	if v.subject.Check == nil {
		return
	}
	var err error
	v.catchPanic(where+": Check", func() { err = v.subject.Check(m) })
	if err != nil {
		v.fail(checkRule, fmt.Sprintf("%s: %v", where, err))
	}
}
