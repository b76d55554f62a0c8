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

// A durableMachine is an on-disk state machine. Its database file is on the server's disk, so disk faults affect the file too. To
// save CPU time, the file holds only an index into World.databases, where the committed states are kept in memory.
type durableMachine struct {
	*customMachine
	files       environment.FileSystem
	records     map[string][]byte // records is nil until the database file has been read.
	dirty       bool
	committed   kv.View
	transaction transaction
}

type databaseImage struct {
	view    kv.View
	records map[string][]byte
}

// asPlanned wraps the state machine in the way that the plan specifies, for use as service.Config.Machine.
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

// queryCommitted runs a query on the last committed state, as a second connection to a database would.
func (m *durableMachine) queryCommitted(ctx context.Context, query []byte) []byte {
	store := kv.New(1)
	m.loadCommitted(store)
	cost := m.costOf(query)
	// During most faults, the query takes longer, so that a crash or a shutdown is likely to interrupt it.
	if w := m.host.world; w.ActiveFaults > 0 && !w.Quiet && !w.Plan.Has(plan.PersistentSlowness) {
		cost += rand.N(300 * time.Millisecond)
	}
	if !seeded.Sleep(ctx, cost) {
		return nil
	}
	return store.Query(query)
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

// A transaction tracks the commands since the last commit: their total size, and how many came after the size limit was reached.
type transaction struct{ bytes, lateCommands int }

// batchEntries is the maximum number of commands in a batch. A batch is committed as a whole, so a transaction may exceed its size
// limit by this many commands.
const batchEntries = raft.MaxBatch

// growTransaction fails the run if the server keeps adding commands to a transaction that has reached the size limit, as a real
// database would. The check applies only if the plan reduces the limit commitBytes.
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
func (m *durableMachine) Query(query []byte) []byte {
	m.expectCommitted("Query")
	return m.customMachine.Query(query)
}

// Snapshot implements [statemachine.Streaming].
func (m *durableMachine) Snapshot() (write func(io.Writer) error, release func(), err error) {
	m.enter("Snapshot")
	m.expectCommitted("Snapshot")
	folder, err := m.files.OpenDirectory(databaseFolder) // If release is never called, Process.exit reports this handle as a leak.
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
	if rand.N(2) == 0 { // Restore is allowed to keep or to discard the records that Commit stored, so test both cases.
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

// Digest implements [statemachine.Digester].
func (m *durableMachine) Digest() uint64 {
	m.enter("Digest")
	return m.digest()
}
