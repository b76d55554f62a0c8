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

	// disputed is the index of the last command that needs the new version according to the old version's Needs method,
	// but not according to the new version's.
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

func (r *subjectRun) beginOnDisk() {
	r.disk = &diskRun{replicas: map[int]*diskReplica{}}
	r.disk.reference = r.adopt("a state machine that commits each command", r.shadow)
	if r.old != nil {
		r.disk.old = r.adopt("the old version", r.old)
	}
}

func (r *subjectRun) closeMachines() {
	for r.disk != nil && len(r.disk.open) > 0 {
		r.disk.open[0].close()
	}
}

// commandsBetween yields the steps of the commands after index after, up to and including index last. It stops if the
// run fails.
func (r *subjectRun) commandsBetween(after, last raft.Index) iter.Seq2[raft.Index, *step] {
	return func(yield func(raft.Index, *step) bool) {
		for index := after + 1; index <= last && !r.failed; index++ {
			if s := &r.applied[index]; s.server != 0 && !yield(index, s) {
				return
			}
		}
	}
}

// latestQuestions returns the clients' most recent distinct queries.
func (r *subjectRun) latestQuestions() (questions [][]byte) {
	for i := len(r.history) - 1; i >= 0 && len(questions) < questionsMax; i-- {
		asked := r.history[i].Question
		if asked != nil && !slices.ContainsFunc(questions, func(q []byte) bool { return bytes.Equal(q, asked) }) {
			questions = append(questions, asked)
		}
	}
	return questions
}

// advanceReference applies a new command to the reference, and records the outcome in the command's step.
func (r *subjectRun) advanceReference(index raft.Index, s *step) {
	m := r.disk.reference
	before := m.applied
	advance := func() {
		s.response = m.apply(index, s.command)
		r.noteResponse(s.server, true, s.command, s.response)
		s.view = m.show(r.latestQuestions())
		if s.view.failure != nil {
			r.fail(transactionRule, fmt.Sprintf("Commit fails after command %d, %s, which would stop every server: %v. "+
				"Apply must refuse such a command.", index, quoteCommand(s.command), s.view.failure))
		}
	}
	r.disk.commands++
	if r.disk.commands%diskSnapshotInterval != 0 {
		advance()
	} else {
		r.applied[before].state = m.snapshot(advance)
		r.exchangeSnapshotsWithOld(before)
	}
	r.check(fmt.Sprint("command ", index), m.machine)
	r.applyToOldOnDisk(index, s)
	if r.disk.commands%diskGarbageInterval == diskSnapshotInterval {
		r.feedGarbageOnDisk(before, s.command)
	}
}

func (r *subjectRun) compareWithReference(m *diskMachine) {
	if r.failed {
		return
	}
	want := r.applied[m.applied].view
	if found := m.show(want.questions).differenceFrom(want); found != "" {
		r.explainDifference(m, found)
	}
	r.check(fmt.Sprintf("%s, command %d", m.name, m.applied), m.machine)
}

func (r *subjectRun) restoreAndCompare(m *diskMachine, index raft.Index) {
	if err := m.restore(index, bytes.NewReader(r.applied[index].state)); err != nil {
		r.fail(snapshotRule, fmt.Sprintf("%s can't restore and commit what Snapshot wrote: %v", m.name, err))
	}
	r.compareWithReference(m)
}

// restoreBesideSnapshot restores the snapshot at index into m. It also restores that snapshot into a database with an
// open snapshot, as happens when a server receives a snapshot while it is writing another. Many databases wait for the
// open snapshot, so a run tries that case only once.
func (r *subjectRun) restoreBesideSnapshot(m *diskMachine, index raft.Index) {
	r.restoreAndCompare(m, index)
	if r.failed || r.disk.commands != diskSnapshotInterval {
		return
	}
	other := r.open("a state machine that was restored while a snapshot was open")
	defer other.close()
	for first, s := range r.commandsBetween(0, index) {
		other.apply(first, s.command)
		break
	}
	r.compareWithReference(other)
	other.snapshot(func() { r.restoreAndCompare(other, index) })
}

// explainDifference finds out why a state machine differs from the reference, and fails the run with that cause. It
// replays the log on new state machines. If a replay with the reference's commits differs too, the state machine is
// nondeterministic. If a replay with m's commits differs, a command depends on its transaction. Otherwise a snapshot is
// to blame.
func (r *subjectRun) explainDifference(m *diskMachine, found string) {
	if r.failed {
		return
	}
	last := &r.applied[m.applied]
	found = fmt.Sprintf("%s, after command %d: %s", m.name, m.applied, found)
	if response, shown := r.replay(m.applied, nil, last.view.questions); !bytes.Equal(response, last.response) ||
		shown.differenceFrom(last.view) != "" {
		r.fail(replicaRule, found+". Does Apply use a clock, randomness or the order of a map, or does Query change something?")
		return
	}
	dependsOnCommits := func(upTo int) bool {
		want, wanted := r.replay(raft.Index(upTo), nil, last.view.questions)
		got, shown := r.replay(raft.Index(upTo), m.shared, last.view.questions)
		return !bytes.Equal(got, want) || shown.differenceFrom(wanted) != ""
	}
	if !dependsOnCommits(int(m.applied)) {
		r.fail(snapshotRule, found+". Does Snapshot leave something out or show later commands, "+
			"does Restore keep earlier state, or does a command read the state of its connection?")
		return
	}
	cause := sort.Search(int(m.applied), dependsOnCommits)
	r.fail(transactionRule, fmt.Sprintf("%s. Command %d, %s, %s", found, cause, quoteCommand(r.applied[cause].command), sharedAdvice))
}

const sharedAdvice = "has another effect if it shares its transaction with earlier commands, as when it rolls them back. " +
	"Each server commits at other places: let the command undo only itself, or set CommitEachCommand."

// replay applies the log to a new state machine, and returns the last response and the final view. It commits after
// every command that is not in shared.
func (r *subjectRun) replay(upTo raft.Index, shared map[raft.Index]bool, questions [][]byte) (response []byte, _ *view) {
	m := r.open("another state machine")
	defer m.close()
	for index, s := range r.commandsBetween(0, upTo) {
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
func (r *subjectRun) feedGarbageOnDisk(index raft.Index, command []byte) {
	m := r.open("a restored state machine")
	defer m.close()
	r.restoreBesideSnapshot(m, index)
	if r.failed {
		return
	}
	for _, garbage := range corruptions(uint64(index), command) {
		m.name = "an invalid command, " + quoteBytes(garbage)
		m.apply(m.applied+1, garbage)
		if err := m.show([][]byte{garbage}).failure; err != nil {
			r.fail(transactionRule, fmt.Sprintf("%s, makes Commit fail, which would stop every server: %v", m.name, err))
		}
	}
	state := r.applied[index].state
	m.name = "a snapshot that is cut short"
	_ = m.restore(index, io.MultiReader(bytes.NewReader(state[:len(state)/2]), iotest.ErrReader(io.ErrUnexpectedEOF)))
}
