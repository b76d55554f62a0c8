package simtest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A DurableMachine is a state machine that keeps its state in database files, as [CutPower] requires. Its Close method
// must close the database without committing an open transaction.
type DurableMachine interface {
	statemachine.Streaming
	statemachine.Durable
	io.Closer
}

// A Database describes a state machine for [CutPower] to test, and the commands to apply. All three functions are
// required.
type Database[M DurableMachine] struct {
	// Open opens the state machine whose files are in directory, or creates an empty database if the directory is
	// empty. The directory exists, and the state machine must keep all of its files there. Several state machines are
	// open at the same time, each in its own directory.
	Open func(directory string) (M, error)
	// Command returns a random command. It must make all random choices with r, so that the test is reproducible.
	Command func(r *rand.Rand) []byte
	// Read returns all of the state machine's data as text, without the records that were passed to Commit. The test
	// compares these texts, so equal data must always give the same text.
	Read func(m M) string
	// CommitEachCommand gives each command its own transaction. Set it if you set
	// [statemachine.Declared.CommitEachCommand] in production. By default, a transaction has one to four commands.
	CommitEachCommand bool
}

// CutPower tests that a state machine with a database survives power failures. It complements [Run], which never
// reopens a database. CutPower works in t.TempDir, and reports the first failure with t.Errorf, under the rule
// machine-durability. It checks three properties:
//
//   - The data and the server's record always come from the same commit. CutPower copies the files as a power failure
//     would leave them, and opens the copies. It does so between commands, during a restore, and with only one file of
//     a commit written. Because it copies whole files, it can't detect a Commit that uses two transactions in the same
//     file.
//   - The data does not depend on where transactions end. It must equal the data of a second state machine that commits
//     after each command.
//   - A reopened database continues correctly. CutPower applies the same commands to state machines that are closed or
//     lose power along the way. Each is reopened and continues after its record, as a restarted server does, and must
//     reach the same data. One of these state machines begins by restoring a snapshot.
//
// The test also fails if no command changes what [Database.Read] returns. It always uses the same seed, and ignores
// DRIFTLESS_SEEDS.
func CutPower[M DurableMachine](t testing.TB, d Database[M]) {
	t.Helper()
	run := databaseRun[M]{Database: d, root: t.TempDir(), states: map[string]string{}}
	if err := run.play(); err != nil {
		t.Errorf("the state machine breaks the rule machine-durability: %v", err)
	}
}

const (
	databaseCommits   = 30
	commitsInSnapshot = databaseCommits/2 + 1
	recordKey         = "0"
)

type databaseRun[M DurableMachine] struct {
	Database[M]
	root    string
	machine M
	// twin applies the same commands as machine, but commits after each command.
	twin  M
	index raft.Index
	// states maps each record to the data that was committed with it.
	states map[string]string
	log    []transaction
}

// diskFiles holds the contents of a directory's files, by path.
type diskFiles = fstest.MapFS

func (r *databaseRun[M]) play() (err error) {
	r.twin, err = r.create("twin")
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, r.twin.Close()) }()
	r.machine, err = r.create("live")
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, r.machine.Close()) }()
	r.states[""] = r.Read(r.machine)
	random := rand.New(rand.NewPCG(1, 1))
	var saved bytes.Buffer
	var savedState string
	for range databaseCommits {
		if err := r.commit(random); err != nil {
			return err
		}
		if len(r.log) == commitsInSnapshot {
			state := hosting.ProgramOf(statemachine.Adapt(r.machine)).Freeze()
			savedState = r.Read(r.machine)
			err = state.Write(&saved)
			state.Release()
			if err != nil {
				return err
			}
		}
	}
	if len(slices.Compact(slices.Sorted(maps.Values(r.states)))) < 2 {
		return errors.New("no command changes what Read returns, so nothing was tested")
	}
	if err := r.restore(saved.Bytes(), savedState); err != nil {
		return err
	}
	if err := r.continueAfterRestarts("restarted", nil, 0); err != nil {
		return err
	}
	return r.continueAfterRestarts("restored", saved.Bytes(), commitsInSnapshot)
}

func (r *databaseRun[M]) create(name string) (none M, _ error) {
	if err := os.Mkdir(filepath.Join(r.root, name), 0o700); err != nil {
		return none, err
	}
	return r.Open(filepath.Join(r.root, name))
}

// applySome applies the commands of one transaction to both state machines, and returns the commands.
func (r *databaseRun[M]) applySome(random *rand.Rand) (commands [][]byte, err error) {
	count := 1 + random.IntN(4)
	if r.CommitEachCommand {
		count = 1
	}
	for ; count > 0 && err == nil; count-- {
		command := r.Command(random)
		r.index = r.index + 1
		commands = append(commands, command)
		r.machine.Apply(r.index, slices.Clone(command))
		r.twin.Apply(r.index, slices.Clone(command))
		if err = r.twin.Commit(recordKey, fmt.Append(nil, "command ", r.index)); err != nil {
			err = fmt.Errorf("the command %s makes Commit fail: %w", quoteCommand(command), err)
		}
	}
	return commands, err
}

var errDependsOnTransaction = errors.New("one of them is not deterministic, or " + strings.TrimSuffix(sharedAdvice, "."))

func (r *databaseRun[M]) commit(random *rand.Rand) error {
	first := r.index + 1
	commands, err := r.applySome(random)
	if err != nil {
		return err
	}
	before, err := r.cut(fmt.Sprintf("after command %d, before Commit", r.index))
	record := fmt.Sprint("command ", r.index)
	if err := cmp.Or(err, r.machine.Commit(recordKey, []byte(record))); err != nil {
		return err
	}
	r.states[record] = r.Read(r.machine)
	r.log = append(r.log, transaction{first: first, commands: commands, record: record})
	if got, want := r.states[record], r.Read(r.twin); got != want {
		return fmt.Errorf("the commands %.200q leave other data in one transaction than in one each, %s: %w",
			commands, difference([]byte(got), []byte(want)), errDependsOnTransaction)
	}
	after, err := r.cut("after the Commit of " + record)
	for _, name := range slices.Sorted(maps.Keys(after)) {
		mixed := maps.Clone(before)
		mixed[name] = after[name]
		// A database that writes its files in a fixed order never produces some of these mixtures, and may refuse to
		// open them. So the only failure here is a record that does not match the data.
		if wrong := r.check(mixed, "during Commit, when only "+name+" is written"); errors.Is(wrong, errRecordMismatch) {
			return wrong
		}
	}
	return err
}

func (r *databaseRun[M]) restore(saved []byte, want string) error {
	var wrong error
	halfway := readerFunc(func() { _, wrong = r.cut("during Restore") })
	half := len(saved) / 2
	err := r.machine.Restore(io.MultiReader(bytes.NewReader(saved[:half]), halfway, bytes.NewReader(saved[half:])))
	if err = cmp.Or(wrong, err); err == nil && r.Read(r.machine) != want {
		return fmt.Errorf("a snapshot of %.200q is restored as %.200q", want, r.Read(r.machine))
	}
	return err
}

// A readerFunc is an empty reader that calls a function when it is read.
type readerFunc func()

// Read implements [io.Reader].
func (f readerFunc) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

// cut simulates a power failure: it copies the live files as they are now, checks the copy, and returns it.
func (r *databaseRun[M]) cut(when string) (diskFiles, error) {
	files, err := readFiles(filepath.Join(r.root, "live"))
	return files, cmp.Or(err, r.check(files, when))
}

func readFiles(directory string) (diskFiles, error) {
	files := diskFiles{}
	live := os.DirFS(directory)
	err := fs.WalkDir(live, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files[name] = &fstest.MapFile{}
			files[name].Data, err = fs.ReadFile(live, name)
		}
		return err
	})
	return files, err
}

// writeFiles replaces the whole contents of a directory with the given files.
func writeFiles(directory string, files diskFiles) error {
	return cmp.Or(os.RemoveAll(directory), os.CopyFS(directory, files))
}

var errRecordMismatch = errors.New("store the record and the data in one transaction")

func (r *databaseRun[M]) check(files diskFiles, when string) error {
	directory := filepath.Join(r.root, "copy")
	if err := writeFiles(directory, files); err != nil {
		return err
	}
	m, err := r.Open(directory)
	if err != nil {
		return fmt.Errorf("a power cut %s leaves files that can't be opened: %w", when, err)
	}
	record, err := m.Record(recordKey)
	if got, want := r.Read(m), r.states[string(record)]; err == nil && got != want {
		err = fmt.Errorf("a power cut %s leaves the record %q, which belongs to %.200q, with the data %.200q: %w",
			when, record, want, got, errRecordMismatch)
	}
	return cmp.Or(err, m.Close())
}
