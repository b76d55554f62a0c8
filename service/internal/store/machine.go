package store

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"sync"
	"sync/atomic"

	"github.com/driftless-raft/driftless/internal/datadir"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/statemachine/session"
)

const (
	// sessionsMax is how many sessions may be open. When another one is opened, the least recently used ends. The
	// number must be the same on all servers, including those of earlier releases. A server that loads a snapshot
	// uses the snapshot's number.
	sessionsMax = 1 << 16
	// snapshotSessionsMax is the highest number that a snapshot may have: that takes 50 MiB.
	snapshotSessionsMax = 1 << 20
)

// A Machine is the hosted key-value store.
type Machine struct {
	hosted.SessionMachine
	store *kv.Store
	size  atomic.Int64 // of a snapshot of the store
	// overhead is how many bytes more than that its keys take on the heap.
	overhead     atomic.Int64
	quota        quota
	reserve      quotaReserve
	savedHistory atomic.Pointer[savedWatchHistory] // nil: none
	// origin is the revision before the first key of a backup, if this process has loaded one.
	origin atomic.Uint64

	mutex    sync.Mutex // locked while a command changes the store, and for these fields
	loading  *kv.View   // the state before the snapshot that is being loaded, or nil
	sleepers sleepers
	expiry   expiryWatch
	queues   lockQueues
}

// OpenMachine returns an empty machine that keeps some changes for watchers. It must be called before the server starts,
// because the changes that a directory has saved are valid only until its other files change.
func OpenMachine(env environment.Environment, directory *datadir.Directory, events int, quotaBytes int64) *Machine {
	m := newMachine(events, sessionsMax)
	m.savedHistory.Store(loadEvents(directory))
	m.quota = quotaOf(quotaBytes)
	if env.Clock != nil {
		m.expiry.clock = env.Clock
	}
	return m
}

func newMachine(events, sessions int) *Machine {
	m := &Machine{store: kv.New(events), sleepers: sleepers{history: uint64(events)}}
	m.expiry = expiryWatch{clock: environment.SystemClock(false), wake: make(chan struct{}, 1), hurry: make(chan func())}
	m.Machine, m.Inner = withSessions(m.store, sessions), m.store
	m.store.OnChange(m.changed)
	m.Descriptor = hosting.Descriptor{
		Machine: m, Kind: hosting.Store, Program: hosting.ProgramOf(m.store), Sessions: m,
		LoadStore: m.loadStore, Classify: classify,
	}
	return m
}

// withSessions returns a store with memory for a number of sessions.
func withSessions(store *kv.Store, sessions int) session.Machine {
	var m session.Machine
	m.Format(&session.Memory{
		Slots:     make([]session.TableEntry, sessions),
		Responses: make([]byte, sessions*session.CellBytes(kv.ResponseBytes)),
	}, streamedStore{store})
	return m
}

// Apply implements [statemachine.Machine].
func (m *Machine) Apply(index raft.Index, command []byte) []byte {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	response := m.Dispatch(index, command, command)
	m.measure()
	inner, _ := m.Unwrap(command)
	m.expiry.applied(m.store, index, inner)
	if probe.Enabled {
		m.probeInvariants()
	}
	return response
}

// measure publishes the store's size for the quota.
func (m *Machine) measure() {
	size := int64(m.store.SnapshotBytes())
	m.size.Store(size)
	m.overhead.Store(int64(m.store.MemoryBytes()) - size)
}

// Unwrap implements [hosting.Sessions].
func (m *Machine) Unwrap(command []byte) (inner []byte, release uint32) {
	inner, _ = m.SessionMachine.Unwrap(command)
	if len(inner) > 0 && inner[0] >= protocol.TransactCommand {
		release = protocol.CoordinationFeatureLevel
	}
	return inner, release
}

// loadStore is [hosting.Descriptor.LoadStore].
func (m *Machine) loadStore(from io.Reader, first raft.Index) statemachine.Damage {
	m.origin.Store(uint64(first))
	defer m.beginLoad()()
	return m.store.LoadBackup(from, uint64(first))
}

// LoadSessions implements [hosting.Sessions]. If the table has memory for more sessions, so has the machine then.
func (m *Machine) LoadSessions(stored []byte) statemachine.Damage {
	if _, table := hosted.SplitSessions(stored); len(table) >= 4 {
		if larger := m.enlargedFor(binary.LittleEndian.Uint32(table)); larger != nil {
			m.Machine = *larger
		}
	}
	return m.SessionMachine.LoadSessions(stored)
}

// classify tells package server whether a command in a directory of 0.6.0 is the store's, or another program's. The one
// that opens a session is too short to tell.
func classify(command []byte) (isOwn, isForeign bool) {
	inner, isFramed := bytes.CutPrefix(command, []byte{hosted.DirectCommand})
	if rest, is := bytes.CutPrefix(command, []byte{hosted.SessionCommand}); is {
		var open [session.OpenBytes]byte
		session.PutOpen(open[:])
		if bytes.Equal(rest, open[:]) {
			return false, false
		}
		_, _, inner, isFramed = session.ParseCommand(rest)
	}
	outcome, _ := kv.ParseResponse(kv.New(1).Apply(0, inner))
	isOwn = isFramed && outcome != kv.Malformed && outcome != kv.TooLarge
	return isOwn, !isOwn
}

// Load implements [statemachine.Machine]. If the snapshot has memory for more sessions, so has the machine then.
func (m *Machine) Load(from []byte) statemachine.Damage {
	defer m.beginLoad()()
	damage := m.Machine.Load(from)
	if larger := m.enlargedFor(session.CapacityOf(from)); damage == statemachine.WrongShape && larger != nil {
		damage = larger.Load(from)
		if damage == statemachine.Intact {
			m.Machine = *larger
		}
	}
	return damage
}

// LoadFrom implements [statemachine.StreamLoader].
func (m *Machine) LoadFrom(from io.Reader) statemachine.Damage {
	defer m.beginLoad()()
	in := bufio.NewReader(from)
	head, _ := in.Peek(session.CapacityBytes) // if there is less, LoadStream reports the damage
	if larger := m.enlargedFor(session.CapacityOf(head)); larger != nil {
		m.Machine = *larger
	}
	return m.LoadStream(in)
}

// enlargedFor returns a machine with the same store and memory for the sessions of a snapshot, or nil if that does not
// have more sessions than usual.
func (m *Machine) enlargedFor(sessions uint32) *session.Machine {
	if sessions <= sessionsMax || sessions > snapshotSessionsMax {
		return nil
	}
	larger := withSessions(m.store, int(sessions))
	return &larger
}

// A streamedStore is a store that is loaded from a stream.
type streamedStore struct{ *kv.Store }

// LoadFrom implements [statemachine.StreamLoader].
func (s streamedStore) LoadFrom(from io.Reader) statemachine.Damage { return s.LoadStream(from) }

// beginLoad has views show the earlier state until a load has ended, so that a status need not wait for it.
func (m *Machine) beginLoad() (end func()) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.loading = new(m.store.View())
	return func() {
		m.mutex.Lock()
		defer m.mutex.Unlock()
		m.measure()
		m.expiry.observe(m.store, true)
		view := m.store.View()
		m.sleepers.loaded(view.Revision())
		m.queues.loaded(view)
		m.loading = nil
	}
}

// changed takes in a change of the command that is being applied.
func (m *Machine) changed(key string, revision uint64, deleted bool) {
	m.sleepers.changed(key, revision)
	m.queues.changed(key, !deleted)
}

// withSleepers calls a function that may use the sleeping watchers.
func (m *Machine) withSleepers(do func(*sleepers)) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	do(&m.sleepers)
}

// View returns the present state of the store. Any goroutine may call it.
func (m *Machine) View() kv.View {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.loading != nil {
		return *m.loading
	}
	return m.store.View()
}

// Freeze implements [statemachine.Freezer].
func (m *Machine) Freeze() statemachine.State {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.Machine.Freeze()
}
