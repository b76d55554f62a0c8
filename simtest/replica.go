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
	run := r.run
	if run.failed {
		return nil
	}
	where := fmt.Sprintf("server %d, command %d", r.server, index)
	step := step{server: r.server}
	isFirst := run.stepAt(index).server == 0
	if isFirst {
		step.response, step.state = run.apply(where, r.machine, index, command)
	} else {
		step.response, step.state = r.applyAgain(where, index, command)
	}
	run.noteResponse(r.server, isFirst, command, step.response)
	if run.failed {
		return nil
	}
	run.check(where, r.machine)
	run.compare(r.machine, index, command, &step)
	return step.response
}

// Query implements [statemachine.Machine].
func (r *replica) Query(question []byte) []byte {
	run := r.run
	if run.failed {
		return nil
	}
	where := fmt.Sprintf("server %d", r.server)
	before := run.snapshotOf(where, r.machine, run.stateOf(where, r.machine))
	answer := run.query(where, r.machine, question)
	if after := run.stateOf(where, r.machine); !run.failed && !bytes.Equal(before.state, after) {
		run.checkSaveIsStable(where, r.machine)
		run.fail(queryRule, fmt.Sprintf("%s: Query changed the state: %s", where, difference(before.state, after)))
	}
	run.askAgain(where, r.machine, question, answer)
	run.asked = run.receiver(run.asked)
	run.loadInto(where, run.asked, before)
	if reloaded := run.query(where, run.asked, question); !run.failed && !bytes.Equal(answer, reloaded) {
		run.failNamingFields(snapshotRule, fmt.Sprintf("%s: the query %s returns %s, and %s after %[5]s and %[6]s: does "+
			"%[5]s leave something out, or %[6]s, or does %[6]s keep earlier state?",
			where, quoteBytes(question), quoteBytes(answer), quoteBytes(reloaded), run.names.save, run.names.load))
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
	run := r.run
	run.recent.add(run.host, r.server, loaded, nil)
	where := fmt.Sprintf("server %d", r.server)
	run.loadUnchecked(where, r.machine, from)
	run.checkLoaded(where, r.machine, from, run.save(where, r.machine))
	return statemachine.Intact
}

// apply applies a command, checks that the state machine neither modifies nor retains the command's bytes, and returns
// the response and the new state.
func (r *subjectRun) apply(where string, m statemachine.Machine, index raft.Index, command []byte) (response, state []byte) {
	response, borrowed := r.lend(where, m, index, command)
	// A typed state machine gets only decoded commands, so it can't retain the command's bytes.
	if r.takesSnapshotAt(index) && !r.comparesJSON {
		state = r.save(where, m)
		r.saveAgain(where, m, state)
	}
	r.poison(borrowed)
	after := r.stateOf(where, m)
	if state != nil && !r.failed && !bytes.Equal(state, after) {
		r.checkSaveIsStable(where, m)
		r.fail(replicaRule, fmt.Sprintf("%s: Apply keeps bytes of the command that it was lent: %s. It must copy them.",
			where, difference(state, after)))
	}
	return response, after
}

// applyAgain applies a command on which the first server and the shadow have already agreed. It returns the state only
// at the indexes of the expensive checks, because saving takes far longer than applying. A difference that matters
// either lasts until the next such check or shows in a response.
func (r *replica) applyAgain(where string, index raft.Index, command []byte) (response, state []byte) {
	run := r.run
	response, borrowed := run.lend(where, r.machine, index, command)
	run.poison(borrowed)
	if run.takesSnapshotAt(index) {
		state = run.stateOf(where, r.machine)
	}
	return response, state
}

// lend applies a copy of a command, and checks that the state machine does not modify the copy. It returns the copy
// too, so that the caller can overwrite it.
func (r *subjectRun) lend(where string, m statemachine.Machine, index raft.Index, command []byte) (response, lent []byte) {
	lent = slices.Clone(command)
	r.catchPanic(where+": Apply", func() { response = slices.Clone(m.Apply(index, lent)) })
	if !r.failed && !bytes.Equal(lent, command) {
		r.fail(replicaRule, where+": Apply changes the command that it was lent, which a follower may yet be sent. It must work on a copy.")
	}
	return response, lent
}

// noteResponse checks the length of a response. If the server is the first to apply the command, it also logs the event
// for failure reports.
func (r *subjectRun) noteResponse(server int, isFirst bool, command, response []byte) {
	if isFirst {
		o := r.operationOf(command)
		o.Response = response
		o.Unknown = r.failed
		r.recent.add(r.host, server, applied, &o)
	}
	if len(response) > r.subject.ResponseBytes {
		r.fail(sizeRule, fmt.Sprintf("a response of %d bytes, but Subject.ResponseBytes is %d: raise it",
			len(response), r.subject.ResponseBytes))
	}
}

// askAgain checks that repeating a query gives the same result.
func (r *subjectRun) askAgain(where string, m statemachine.Machine, question, answer []byte) {
	if again := r.query(where, m, question); !r.failed && !bytes.Equal(answer, again) {
		r.fail(queryRule, fmt.Sprintf("%s: the same query returned %s and then %s", where, quoteBytes(answer), quoteBytes(again)))
	}
}

// query runs a query and then overwrites its bytes.
func (r *subjectRun) query(where string, m statemachine.Machine, question []byte) []byte {
	var answer []byte
	borrowed := slices.Clone(question)
	r.catchPanic(where+": Query", func() { answer = slices.Clone(m.Query(borrowed)) })
	r.poison(borrowed)
	return answer
}

// poison overwrites a buffer that the state machine has been given, to expose a state machine that retains the buffer.
// Each call writes a different byte.
func (r *subjectRun) poison(b []byte) {
	r.poisonByte++
	for i := range b {
		b[i] = r.poisonByte
	}
}

// save returns a snapshot of a state machine, and checks the snapshot's size.
func (r *subjectRun) save(where string, m statemachine.Machine) []byte {
	var state []byte
	size := 0
	written := 0
	r.catchPanic(where+": "+r.names.save, func() {
		size = m.SnapshotBytes()
		state = make([]byte, max(size, 0))
		written = m.Save(state)
	})
	switch {
	case r.failed:
	case size != written:
		r.fail(snapshotRule, where+": "+r.describeWrongSize(where, m, size, written))
	case size > r.subject.SnapshotBytes:
		r.fail(sizeRule, fmt.Sprintf("%s: a state of %d bytes, but Subject.SnapshotBytes is %d: raise it",
			where, size, r.subject.SnapshotBytes))
	}
	return state
}

// describeWrongSize explains why the size that SnapshotBytes returned differs from the size that Save wrote.
func (r *subjectRun) describeWrongSize(where string, m statemachine.Machine, size, written int) string {
	switch reason := r.whyNotSaved(where, m); {
	case r.names == machineNames:
		return fmt.Sprintf("SnapshotBytes says %d, and Save wrote %d%s", size, written, reason)
	case reason != "":
		return r.names.save + " has failed" + reason
	}
	return r.names.save + " wrote the same state with another length the second time. Does it write the time, or range over a map?"
}

// whyNotSaved finds out why Save failed, which Save itself can't report. It writes the state again through Freeze, and
// returns ": " and the error, or "" if there is no error.
func (r *subjectRun) whyNotSaved(where string, m statemachine.Machine) (reason string) {
	r.catchPanic(where+": "+r.names.freeze, func() {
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
func (r *subjectRun) load(where string, saved []byte) statemachine.Machine {
	var m statemachine.Machine
	r.catchPanic("New", func() { m = r.subject.New() })
	r.loadUnchecked(where, m, saved)
	return m
}

// loadInto loads a snapshot, and checks that the state machine then has the state that was saved.
func (r *subjectRun) loadInto(where string, m statemachine.Machine, from snapshot) {
	r.loadUnchecked(where, m, from.saved)
	r.checkLoaded(where, m, from.state, r.stateOf(where, m))
}

func (r *subjectRun) loadUnchecked(where string, m statemachine.Machine, saved []byte) {
	if r.failed {
		return
	}
	damage := statemachine.Intact
	borrowed := slices.Clone(saved)
	r.catchPanic(where+": "+r.names.load, func() { damage = m.Load(borrowed) })
	r.poison(borrowed)
	if !r.failed && damage != statemachine.Intact {
		r.fail(snapshotRule, fmt.Sprintf("%s: %s refuses what %s wrote: %v", where, r.names.load, r.names.save, whyRefused(m, damage)))
	}
}

// whyRefused returns the error of the user's Restore method if there is one, and otherwise the damage. An adapter
// reports every error of Restore as damage, which would hide the cause.
func whyRefused(m statemachine.Machine, damage statemachine.Damage) any {
	if _, err := hosting.ProgramOf(m).Explain(damage); err != nil {
		return err
	}
	return damage
}

// checkLoaded compares the state that was saved with again, which is the state of m after Load.
func (r *subjectRun) checkLoaded(where string, m statemachine.Machine, state, again []byte) {
	if !r.failed && !bytes.Equal(state, again) {
		r.checkSaveIsStable(where, m)
		r.failNamingFields(snapshotRule, fmt.Sprintf("%s: what was loaded is saved as other bytes: %s. "+
			"Does %s leave something out, or keep earlier state or bytes that it was lent?", where, difference(state, again), r.names.load))
	}
}

// check calls the subject's Check function.
func (r *subjectRun) check(where string, m statemachine.Machine) {
	if r.subject.Check == nil {
		return
	}
	var err error
	r.catchPanic(where+": Check", func() { err = r.subject.Check(m) })
	if err != nil {
		r.fail(checkRule, fmt.Sprintf("%s: %v", where, err))
	}
}
