package world

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path"
	"strconv"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

const (
	databaseFolder = "/var/lib"
	databaseFile   = "database"
)

// A durableMachine keeps its store on the server's disk, where it meets all faults. To save processor time, the file holds
// only the number of an image in the world's memory.
type durableMachine struct {
	*customMachine
	files       environment.FileSystem
	records     map[string][]byte // nil until the file is read
	dirty       bool
	committed   kv.View
	transaction transaction
}

type databaseImage struct {
	view    kv.View
	records map[string][]byte
}

// asPlanned returns the machine for a service.
func (m *durableMachine) asPlanned(c *plan.Cluster) statemachine.Machine {
	switch {
	case c.Declared:
		return statemachine.Declared{
			Machine:  statemachine.Adapt(struct{ statemachine.Streaming }{m}),
			Database: m, CommitEachCommand: c.CommitsEach, Versions: m, Digest: m.Digest,
		}
	case c.Batching:
		return statemachine.Adapt(&struct {
			*durableMachine
			batcher
		}{m, batcher{m.customMachine}})
	}
	return statemachine.Adapt(m)
}

func (m *durableMachine) loadCommitted(into *kv.Store) {
	var saved bytes.Buffer
	Must(m.committed.WriteTo(&saved))
	into.Load(saved.Bytes())
}

// queryBeside reads as a second connection to a database does.
func (m *durableMachine) queryBeside(ctx context.Context, question []byte) []byte {
	store := kv.New(1)
	m.loadCommitted(store)
	cost := m.costOf(question)
	if w := m.host.world; w.Troubles > 0 && !w.Quiet && !w.Plan.Has(plan.Degradation) { // A fault may meet it half way.
		cost += rand.N(300 * time.Millisecond)
	}
	if !seeded.Sleep(ctx, cost) {
		return nil
	}
	return store.Query(question)
}

func (m *durableMachine) open() error {
	m.records = map[string][]byte{}
	number, err := environment.ReadFile(m.files, path.Join(databaseFolder, databaseFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	image := m.host.world.databases[Must(strconv.Atoi(string(number)))]
	m.committed = image.view
	m.loadCommitted(m.store)
	maps.Copy(m.records, image.records)
	return nil
}

func (m *durableMachine) write() error {
	w := m.host.world
	number := strconv.Itoa(len(w.databases))
	w.databases = append(w.databases, databaseImage{m.store.View(), maps.Clone(m.records)})
	folder, err := m.files.OpenDirectory(databaseFolder)
	if err != nil {
		return err
	}
	defer func() { m.committed = m.store.View() }()
	return errors.Join(environment.ReplaceFile(folder, databaseFile, []byte(number)), folder.Sync(), folder.Close())
}

func (m *durableMachine) expectCommitted(call string) {
	if m.expectIdle(); m.dirty {
		m.host.world.Fail(result.Invariants, "%s calls %s within a transaction", m.host.Name, call)
	}
}

// Apply implements [statemachine.Streaming].
func (m *durableMachine) Apply(index raft.Index, command []byte) []byte {
	if m.host.world.Plan.Cluster.CommitsEach {
		m.expectCommitted("Apply")
	}
	m.dirty = true
	m.growTransaction(len(command))
	return m.customMachine.Apply(index, command)
}

// A transaction is the commands since the last commit. Those that came after a commit was due are counted.
type transaction struct{ bytes, lateCommands int }

// batchEntries is the most in a batch, which no commit divides.
const batchEntries = raft.MaxBatch

// growTransaction enforces the limit that a real database has, where the plan makes that small enough to meet.
func (m *durableMachine) growTransaction(commandBytes int) {
	w, t := m.host.world, &m.transaction
	if limit := w.Plan.Limits["commitBytes"]; limit > 0 && t.bytes >= limit {
		t.lateCommands++
	}
	t.bytes += commandBytes
	if t.lateCommands > batchEntries || t.lateCommands > 0 && !w.Plan.Cluster.Batching {
		w.Fail(result.Invariants, "a transaction at %s has grown to %d bytes, beyond its database's limit", m.host.Name, t.bytes)
	}
}

// Query implements [statemachine.Streaming].
func (m *durableMachine) Query(question []byte) []byte {
	m.expectCommitted("Query")
	return m.customMachine.Query(question)
}

// Snapshot implements [statemachine.Streaming].
func (m *durableMachine) Snapshot() (write func(io.Writer) error, release func(), err error) {
	m.enter("Snapshot")
	m.expectCommitted("Snapshot")
	folder, err := m.files.OpenDirectory(databaseFolder) // The world notices if it stays open.
	state := m.stamped(m.store.Freeze())
	write = func(to io.Writer) error {
		var saved bytes.Buffer
		if _, err := state.WriteTo(&saved); err != nil {
			return err
		}
		_, err := to.Write(saved.Next(rand.N(saved.Len())))
		m.enter("write")
		if m.host.diskFaults > 0 && rand.N(4) == 0 {
			return syscall.EIO
		}
		if err == nil {
			_, err = saved.WriteTo(to)
		}
		return err
	}
	release = func() {
		m.enter("release")
		_ = folder.Close()
	}
	return write, release, err
}

// Restore implements [statemachine.Streaming].
func (m *durableMachine) Restore(from io.Reader) error {
	m.enter("Load")
	m.expectCommitted("Restore")
	m.work(100, 0)
	damage := m.load(from)
	if damage != statemachine.Intact {
		return errors.New(damage.String())
	}
	if rand.N(2) == 0 { // Either is allowed.
		clear(m.records)
	}
	return m.write()
}

// Commit implements [statemachine.Durable].
func (m *durableMachine) Commit(key string, record []byte) error {
	m.enter("Commit")
	m.expectIdle()
	m.records[key], m.dirty, m.transaction = record, false, transaction{}
	return m.write()
}

// Record implements [statemachine.Durable].
func (m *durableMachine) Record(key string) (record []byte, err error) {
	m.enter("Record")
	if m.records == nil {
		err = m.open()
	}
	return m.records[key], err
}

// Digest is that of [statemachine.Digester].
func (m *durableMachine) Digest() uint64 {
	m.enter("Digest")
	return m.digest()
}
