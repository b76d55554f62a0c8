package simtest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A diskMachine wraps a [statemachine.Durable] state machine, and calls it as a real server does.
type diskMachine struct {
	run     *subjectRun
	name    string
	machine statemachine.Machine
	program *hosting.Program

	applied     raft.Index
	uncommitted bool
	// shared is true at the index of each command that shared its transaction with the next command.
	shared map[raft.Index]bool
}

// adopt wraps a state machine and registers it with the run, which closes it at the end.
func (r *subjectRun) adopt(name string, machine statemachine.Machine) *diskMachine {
	m := &diskMachine{run: r, name: name, machine: machine, program: hosting.ProgramOf(machine), shared: map[raft.Index]bool{}}
	r.disk.open = append(r.disk.open, m)
	return m
}

// open creates a state machine with an empty database, and adopts it.
func (r *subjectRun) open(name string) *diskMachine {
	var machine statemachine.Machine
	r.catchPanic("New", func() { machine = r.subject.New() })
	return r.adopt(name, machine)
}

// close closes the state machine's database. After a panic it leaves the database open, because the state machine that
// panicked may hold its lock for ever.
func (m *diskMachine) close() {
	disk := m.run.disk
	disk.open = slices.DeleteFunc(disk.open, func(other *diskMachine) bool { return other == m })
	if m.program.Closer != nil && !m.run.panicked {
		// The error is ignored, because the user's test may close the database too.
		_ = m.program.Closer.Close()
	}
}

func (m *diskMachine) apply(index raft.Index, command []byte) []byte {
	m.shared[m.applied] = m.uncommitted
	m.applied = index
	m.uncommitted = true
	response, lent := m.run.lend(fmt.Sprintf("%s, command %d", m.name, index), m.machine, index, command)
	m.run.poison(lent)
	return response
}

func (m *diskMachine) commit() (err error) {
	if !m.uncommitted || m.program.Database == nil {
		return nil
	}
	m.uncommitted = false
	m.run.catchPanic(m.name+": Commit", func() {
		var read []byte
		record := fmt.Append(nil, "command ", m.applied)
		if err = m.program.Database.Commit(recordKey, slices.Clone(record)); err == nil {
			read, err = m.program.Database.Record(recordKey)
		}
		if err == nil && !bytes.Equal(read, record) {
			err = fmt.Errorf("it was given the record %q, and Record returns %s", record, quoteBytes(read))
		}
	})
	return err
}

// A view is what can be observed of a database after a commit: its query results and its digest. Databases are compared
// by their views, because equal databases may have different files and snapshots.
type view struct {
	// failure is the error of the commit, if any.
	failure            error
	questions, answers [][]byte
	digest             uint64
}

// show commits, runs the given queries, and returns the resulting view.
func (m *diskMachine) show(questions [][]byte) *view {
	shown := &view{failure: m.commit(), questions: questions}
	for i := 0; i < len(questions) && shown.failure == nil; i++ {
		shown.answers = append(shown.answers, m.run.query(m.name, m.machine, questions[i]))
	}
	shown.digest = m.run.digest(m.name, m.machine)
	return shown
}

// differenceFrom describes the first difference between two views, or returns "" if they are equal.
func (got *view) differenceFrom(want *view) string {
	if failure := cmp.Or(got.failure, want.failure); failure != nil {
		return fmt.Sprint("Commit fails: ", failure)
	}
	for i, answer := range got.answers {
		if !bytes.Equal(answer, want.answers[i]) {
			return fmt.Sprintf("the query %s returns %s instead of %s",
				quoteBytes(got.questions[i]), quoteBytes(answer), quoteBytes(want.answers[i]))
		}
	}
	if got.digest != want.digest {
		return fmt.Sprintf("Digest is %x instead of %x", got.digest, want.digest)
	}
	return ""
}

// snapshotPatience is how long a command may be blocked by an open snapshot before another goroutine writes and
// releases that snapshot. For example, bbolt waits for its readers when its file grows.
const snapshotPatience = 100 * time.Millisecond

// snapshot captures the committed state, calls meanwhile, and then writes and returns the captured state.
func (m *diskMachine) snapshot(meanwhile func()) []byte {
	var saved bytes.Buffer
	m.run.catchPanic(m.name+": Snapshot", func() {
		frozen := m.program.Freeze()
		write := sync.OnceValue(func() error { defer frozen.Release(); return frozen.WriteChecked(&saved) })
		defer time.AfterFunc(snapshotPatience, func() {
			// The call of write below repeats any panic, and reports it.
			defer func() { _ = recover() }()
			_ = write()
		}).Stop()
		meanwhile()
		if err := write(); err != nil {
			m.run.fail(snapshotRule, fmt.Sprintf("%s: the snapshot can't be written: %v", m.name, err))
		}
	})
	return saved.Bytes()
}

// restore loads a snapshot that was taken after the command at index, and commits. It returns the error of either step.
func (m *diskMachine) restore(index raft.Index, from io.Reader) (err error) {
	m.run.catchPanic(m.name+": Restore", func() {
		if damage, refusal := m.program.Load(from); damage != statemachine.Intact {
			err = cmp.Or(refusal, errors.New(damage.String()))
		}
	})
	m.applied = index
	m.uncommitted = true
	if err != nil {
		return err
	}
	clear(m.shared)
	return m.commit()
}
