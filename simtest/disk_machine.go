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

// A diskMachine is a [statemachine.Durable] one, called as a server calls it.
type diskMachine struct {
	run     *subjectRun
	name    string
	machine statemachine.Machine
	program *hosting.Program

	applied     raft.Index
	uncommitted bool
	// shared holds the commands that had their transaction in common with the next one.
	shared map[raft.Index]bool
}

// adopt takes a machine into a run, which closes it in the end.
func (v *subjectRun) adopt(name string, machine statemachine.Machine) *diskMachine {
	m := &diskMachine{run: v, name: name, machine: machine, program: hosting.ProgramOf(machine), shared: map[raft.Index]bool{}}
	v.disk.open = append(v.disk.open, m)
	return m
}

// open returns a new machine.
func (v *subjectRun) open(name string) *diskMachine {
	var machine statemachine.Machine
	v.catchPanic("New", func() { machine = v.subject.New() })
	return v.adopt(name, machine)
}

// close leaves the machines of a run open after a panic, since one may hold its lock for ever.
func (m *diskMachine) close() {
	disk := m.run.disk
	disk.open = slices.DeleteFunc(disk.open, func(other *diskMachine) bool { return other == m })
	if m.program.Closer != nil && !m.run.panicked {
		_ = m.program.Closer.Close() // The test itself may close it, too.
	}
}

func (m *diskMachine) apply(index raft.Index, command []byte) []byte {
	m.shared[m.applied] = m.uncommitted
	m.applied, m.uncommitted = index, true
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

// A view is what a machine shows after a commit. Snapshots would not do: equal databases differ in their files.
type view struct {
	failure            error // of the commit
	questions, answers [][]byte
	digest             uint64
}

// show commits, and asks some questions.
func (m *diskMachine) show(questions [][]byte) *view {
	shown := &view{failure: m.commit(), questions: questions}
	for i := 0; i < len(questions) && shown.failure == nil; i++ {
		shown.answers = append(shown.answers, m.run.query(m.name, m.machine, questions[i]))
	}
	shown.digest = m.run.digest(m.name, m.machine)
	return shown
}

// differenceFrom describes the first one, or is empty.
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

// snapshotPatience is how long commands may wait for the release of a snapshot, as those of bbolt do when its file grows.
const snapshotPatience = 100 * time.Millisecond

// snapshot captures the committed state, calls a function, and then writes what it has captured.
func (m *diskMachine) snapshot(meanwhile func()) []byte {
	var saved bytes.Buffer
	m.run.catchPanic(m.name+": Snapshot", func() {
		frozen := m.program.Freeze()
		write := sync.OnceValue(func() error { defer frozen.Release(); return frozen.WriteChecked(&saved) })
		defer time.AfterFunc(snapshotPatience, func() {
			defer func() { _ = recover() }() // The call below panics again.
			_ = write()
		}).Stop()
		meanwhile()
		if err := write(); err != nil {
			m.run.fail(snapshotRule, fmt.Sprintf("%s: the snapshot can't be written: %v", m.name, err))
		}
	})
	return saved.Bytes()
}

// restore replaces the state by that after a command. It returns why the machine has refused it.
func (m *diskMachine) restore(index raft.Index, from io.Reader) (err error) {
	m.run.catchPanic(m.name+": Restore", func() {
		if damage, refusal := m.program.Load(from); damage != statemachine.Intact {
			err = cmp.Or(refusal, errors.New(damage.String()))
		}
	})
	m.applied, m.uncommitted = index, true
	if err != nil {
		return err
	}
	clear(m.shared)
	return m.commit()
}
