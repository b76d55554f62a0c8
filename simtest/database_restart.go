package simtest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/driftless-raft/driftless/raft"
)

// A transaction holds the commands that the state machine of a [databaseRun] has committed together, and their record.
type transaction struct {
	first    raft.Index
	commands [][]byte
	record   string
}

// A stop is a way in which a server goes down at a transaction.
type stop string

const (
	cutBeforeCommit stop = "power cut before the Commit"
	cutAfterCommit  stop = "power cut after the Commit"
	closeAfterward  stop = "Close after the Commit"
)

// stops is the repeating pattern of stops, with one element for each transaction. The empty elements let a state
// machine run through several transactions without a restart.
var stops = []stop{cutAfterCommit, "", closeAfterward, "", cutBeforeCommit, "", ""}

var errRestarted = errors.New("does Open or Restore fail to set something that the state machine keeps in memory, " +
	"such as the next row's number?")

// A restartedServer applies the log of a [databaseRun] again, and is restarted along the way. The run's own state
// machine is never restarted, so its data is the expected result.
type restartedServer[M DurableMachine] struct {
	run       *databaseRun[M]
	directory string
	machine   M
	isOpen    bool
	// latest describes the last start or restore, for error messages.
	latest string

	snapshot []byte
	// inSnapshot is the number of transactions that the snapshot contains, or 0 if the server begins empty.
	inSnapshot int
	// committed is the number of transactions that the database contains.
	committed int
}

// continueAfterRestarts checks a server that is restarted repeatedly. The server begins with a snapshot of the first
// inSnapshot transactions, or empty if that number is 0.
func (r *databaseRun[M]) continueAfterRestarts(name string, snapshot []byte, inSnapshot int) (err error) {
	s := restartedServer[M]{
		run: r, directory: filepath.Join(r.root, name), latest: "a first start", snapshot: snapshot, inSnapshot: inSnapshot,
	}
	defer func() { err = cmp.Or(err, s.close()) }()
	if err = os.Mkdir(s.directory, 0o700); err == nil {
		err = s.start()
	}
	for next := inSnapshot; next < len(r.log) && err == nil; next++ {
		if how := stops[next%len(stops)]; how == "" {
			err = s.catchUp(next + 1)
		} else {
			err = s.restartAt(next, how)
		}
	}
	if err != nil {
		return err
	}
	return s.catchUp(len(r.log))
}

// start opens the database, and uses its record to find where to continue in the log, as a real server does.
func (s *restartedServer[M]) start() (err error) {
	s.machine, err = s.run.Open(s.directory)
	if err != nil {
		return fmt.Errorf("after %s, the files can't be opened: %w", s.latest, err)
	}
	s.isOpen = true
	record, err := s.machine.Record(recordKey)
	s.committed = 1 + slices.IndexFunc(s.run.log, func(t transaction) bool { return t.record == string(record) })
	if err != nil || s.committed >= s.inSnapshot {
		return err
	}
	s.latest = "Restore"
	s.committed = s.inSnapshot
	if err := s.machine.Restore(bytes.NewReader(s.snapshot)); err != nil {
		return fmt.Errorf("a snapshot can't be restored in another directory: %w", err)
	}
	return s.machine.Commit(recordKey, []byte(s.run.log[s.inSnapshot-1].record))
}

func (s *restartedServer[M]) close() error {
	if !s.isOpen {
		return nil
	}
	s.isOpen = false
	return s.machine.Close()
}

// catchUp applies and commits transactions until the database contains count of them.
func (s *restartedServer[M]) catchUp(count int) (err error) {
	for s.committed < count && err == nil {
		s.applyNext()
		err = s.commit()
	}
	return err
}

func (s *restartedServer[M]) applyNext() {
	t := &s.run.log[s.committed]
	for i, command := range t.commands {
		s.machine.Apply(t.first+raft.Index(i), slices.Clone(command))
	}
}

func (s *restartedServer[M]) commit() error {
	t := &s.run.log[s.committed]
	if err := s.machine.Commit(recordKey, []byte(t.record)); err != nil {
		return fmt.Errorf("after %s, the Commit of %s fails: %w", s.latest, t.record, err)
	}
	s.committed++
	if got, want := s.run.Read(s.machine), s.run.states[t.record]; got != want {
		return fmt.Errorf("after %s, the commands %.200q leave other data than in a state machine that has "+
			"kept running, %s: %w",
			s.latest, t.commands, difference([]byte(got), []byte(want)), errRestarted)
	}
	return nil
}

// restartAt stops the server at a transaction, and starts it again. A state machine can't be killed within the test's
// process. So to simulate a power failure, restartAt closes the state machine and then resets its files to their
// earlier contents.
func (s *restartedServer[M]) restartAt(at int, how stop) (err error) {
	if err := s.catchUp(at); err != nil {
		return err
	}
	var files diskFiles
	s.applyNext()
	if how == cutBeforeCommit {
		files, err = readFiles(s.directory)
	}
	if err = cmp.Or(err, s.commit()); err == nil && how == cutAfterCommit {
		files, err = readFiles(s.directory)
	}
	if err = cmp.Or(err, s.close()); err == nil && files != nil {
		err = writeFiles(s.directory, files)
	}
	if err != nil {
		return err
	}
	s.latest = fmt.Sprintf("a restart (%s of %s)", how, s.run.log[at].record)
	return s.start()
}
