package simtest

import (
	"bytes"
	"fmt"
	"io"
	"iter"
	"slices"
	"sort"
	"testing/iotest"

	"github.com/driftless-raft/driftless/raft"
)

// A diskRun is the part of a run that tests a [statemachine.Durable] state machine.
//
// Real servers end their transactions at different commands, which must not affect the data. So one state machine, the
// reference, commits after every command, and the command's [step] keeps the reference's response and [view]. Each
// server's [diskReplica] commits at random commands, and must then have the same view as the reference had at that
// index.
type diskRun struct {
	reference, old *diskMachine
	replicas       map[int]*diskReplica
	open           []*diskMachine
	commands       int

	// disputed is the index of the last command that only the old version considers too new.
	disputed raft.Index
	// unexplained is the index of the first command after which the two versions' snapshots differ.
	unexplained raft.Index
	// versionsMayDiffer is true if the versions may differ in data that no query has shown.
	versionsMayDiffer bool
}

const (
	// questionsMax is the number of recent queries by which databases are compared.
	questionsMax = 8
	// The reference takes a snapshot every diskSnapshotInterval commands, and corrupt input is tried every
	// diskGarbageInterval commands.
	diskSnapshotInterval = 8
	diskGarbageInterval  = 4 * diskSnapshotInterval
)

func (v *subjectRun) beginOnDisk() {
	v.disk = &diskRun{replicas: map[int]*diskReplica{}}
	v.disk.reference = v.adopt("a state machine that commits each command", v.shadow)
	if v.old != nil {
		v.disk.old = v.adopt("the old version", v.old)
	}
}

func (v *subjectRun) closeMachines() {
	for v.disk != nil && len(v.disk.open) > 0 {
		v.disk.open[0].close()
	}
}

// commandsBetween yields the steps of the commands after index after, up to and including index last. It stops if the
// run fails.
func (v *subjectRun) commandsBetween(after, last raft.Index) iter.Seq2[raft.Index, *step] {
	return func(yield func(raft.Index, *step) bool) {
		for index := after + 1; index <= last && !v.failed; index++ {
			if s := &v.applied[index]; s.server != 0 && !yield(index, s) {
				return
			}
		}
	}
}

// latestQuestions returns the clients' most recent distinct queries.
func (v *subjectRun) latestQuestions() (questions [][]byte) {
	for i := len(v.history) - 1; i >= 0 && len(questions) < questionsMax; i-- {
		asked := v.history[i].Question
		if asked != nil && !slices.ContainsFunc(questions, func(q []byte) bool { return bytes.Equal(q, asked) }) {
			questions = append(questions, asked)
		}
	}
	return questions
}

// advanceReference applies a new command to the reference, and records the outcome in the command's step.
func (v *subjectRun) advanceReference(index raft.Index, s *step) {
	m := v.disk.reference
	before, advance := m.applied, func() {
		s.response = m.apply(index, s.command)
		v.noteResponse(s.server, true, s.command, s.response)
		s.view = m.show(v.latestQuestions())
		if s.view.failure != nil {
			v.fail(transactionRule, fmt.Sprintf("Commit fails after command %d, %s, which would stop every server: %v. "+
				"Apply must refuse such a command.", index, quoteCommand(s.command), s.view.failure))
		}
	}
	v.disk.commands++
	if v.disk.commands%diskSnapshotInterval != 0 {
		advance()
	} else {
		v.applied[before].state = m.snapshot(advance)
		v.exchangeSnapshotsWithOld(before)
	}
	v.check(fmt.Sprint("command ", index), m.machine)
	v.applyToOldOnDisk(index, s)
	if v.disk.commands%diskGarbageInterval == diskSnapshotInterval {
		v.feedGarbageOnDisk(before, s.command)
	}
}

func (v *subjectRun) compareWithReference(m *diskMachine) {
	if v.failed {
		return
	}
	want := v.applied[m.applied].view
	if found := m.show(want.questions).differenceFrom(want); found != "" {
		v.explainDifference(m, found)
	}
	v.check(fmt.Sprintf("%s, command %d", m.name, m.applied), m.machine)
}

func (v *subjectRun) restoreAndCompare(m *diskMachine, index raft.Index) {
	if err := m.restore(index, bytes.NewReader(v.applied[index].state)); err != nil {
		v.fail(snapshotRule, fmt.Sprintf("%s can't restore and commit what Snapshot wrote: %v", m.name, err))
	}
	v.compareWithReference(m)
}

// restoreBesideSnapshot restores the snapshot at index into m. It also restores that snapshot into a database with an
// open snapshot, as happens when a server receives a snapshot while it is writing another. Many databases wait for the
// open snapshot, so a run tries that case only once.
func (v *subjectRun) restoreBesideSnapshot(m *diskMachine, index raft.Index) {
	v.restoreAndCompare(m, index)
	if v.failed || v.disk.commands != diskSnapshotInterval {
		return
	}
	other := v.open("a state machine that was restored while a snapshot was open")
	defer other.close()
	for first, s := range v.commandsBetween(0, index) {
		other.apply(first, s.command)
		break
	}
	v.compareWithReference(other)
	other.snapshot(func() { v.restoreAndCompare(other, index) })
}

// explainDifference finds out why a state machine differs from the reference, and fails the run with that cause. It
// replays the log on new state machines. If a replay with the reference's commits differs too, the state machine is
// nondeterministic. If a replay with m's commits differs, a command depends on its transaction. Otherwise a snapshot is
// to blame.
func (v *subjectRun) explainDifference(m *diskMachine, found string) {
	if v.failed {
		return
	}
	last := &v.applied[m.applied]
	found = fmt.Sprintf("%s, after command %d: %s", m.name, m.applied, found)
	if response, shown := v.replay(m.applied, nil, last.view.questions); !bytes.Equal(response, last.response) ||
		shown.differenceFrom(last.view) != "" {
		v.fail(replicaRule, found+". Does Apply use a clock, randomness or the order of a map, or does Query change something?")
		return
	}
	dependsOnCommits := func(upTo int) bool {
		want, wanted := v.replay(raft.Index(upTo), nil, last.view.questions)
		got, shown := v.replay(raft.Index(upTo), m.shared, last.view.questions)
		return !bytes.Equal(got, want) || shown.differenceFrom(wanted) != ""
	}
	if !dependsOnCommits(int(m.applied)) {
		v.fail(snapshotRule, found+". Does Snapshot leave something out or show later commands, "+
			"does Restore keep earlier state, or does a command read the state of its connection?")
		return
	}
	cause := sort.Search(int(m.applied), dependsOnCommits)
	v.fail(transactionRule, fmt.Sprintf("%s. Command %d, %s, %s", found, cause, quoteCommand(v.applied[cause].command), sharedAdvice))
}

const sharedAdvice = "has another effect if it shares its transaction with earlier commands, as when it rolls them back. " +
	"Each server commits at other places: let the command undo only itself, or set CommitEachCommand."

// replay applies the log to a new state machine, and returns the last response and the final view. It commits after
// every command that is not in shared.
func (v *subjectRun) replay(upTo raft.Index, shared map[raft.Index]bool, questions [][]byte) (response []byte, _ *view) {
	m := v.open("another state machine")
	defer m.close()
	for index, s := range v.commandsBetween(0, upTo) {
		response = m.apply(index, s.command)
		if shared[index] {
			continue
		}
		if err := m.commit(); err != nil {
			return response, &view{failure: err}
		}
	}
	return response, m.show(questions)
}

// feedGarbageOnDisk does the work of [subjectRun.feedGarbage] for a state machine with a database. The stream of a
// truncated snapshot ends with an error, as it does in a real server.
func (v *subjectRun) feedGarbageOnDisk(index raft.Index, command []byte) {
	m := v.open("a restored state machine")
	defer m.close()
	v.restoreBesideSnapshot(m, index)
	if v.failed {
		return
	}
	for _, garbage := range corruptions(uint64(index), command) {
		m.name = "an invalid command, " + quoteBytes(garbage)
		m.apply(m.applied+1, garbage)
		if err := m.show([][]byte{garbage}).failure; err != nil {
			v.fail(transactionRule, fmt.Sprintf("%s, makes Commit fail, which would stop every server: %v", m.name, err))
		}
	}
	state := v.applied[index].state
	m.name = "a snapshot that is cut short"
	_ = m.restore(index, io.MultiReader(bytes.NewReader(state[:len(state)/2]), iotest.ErrReader(io.ErrUnexpectedEOF)))
}
