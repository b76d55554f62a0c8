package raft_test

import (
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
)

// A syncStore is a store whose writes are durable at once.
type syncStore interface {
	raft.Storage
	Crash()
	Wipe()
	TakeSnapshot(raft.Index, []byte, *raft.Snapshot) bool
}

// A syncQueue completes every write at once.
type syncQueue struct{ *memory.Queue }

func (q syncQueue) Write(w *raft.Write) {
	q.Queue.Write(w)
	for _, number := range slices.Clone(q.Pending()) {
		q.Complete(number)
	}
}

func newBlocks(entries uint32) syncStore {
	b := new(memory.Blocks)
	b.Format(&memory.Memory{
		Blocks:  8,
		Entries: make([]memory.EntrySlot, entries), Bytes: make([]byte, 1<<14),
		Configurations: make([]memory.ConfigurationSlot, 4),
		Snapshots:      [2][]byte{make([]byte, 256), make([]byte, 256)},
	})
	return b
}

func newQueue(entries uint32) syncStore { return syncQueue{memory.NewQueue(entries, 1<<14)} }

// onBothStores runs a test once with each of the two in-memory stores.
func onBothStores(t *testing.T, test func(t *testing.T, fresh func(entries uint32) syncStore)) {
	t.Run("Blocks", func(t *testing.T) { test(t, newBlocks) })
	t.Run("Queue", func(t *testing.T) { test(t, newQueue) })
}

// A storeServer is a server that runs on a syncStore. Its messages go into the network of a test cluster that has no
// servers of its own.
type storeServer struct {
	syncStore
	tc      *testCluster
	member  raft.Member
	driver  raft.Driver
	applied raft.Index
	down    bool
}

func (s *storeServer) Now() raft.Instant                     { return s.tc.now }
func (s *storeServer) CountsSuspendedTime() bool             { return true }
func (s *storeServer) node() *raft.Node                      { return s.driver.Node() }
func (s *storeServer) Send(m *raft.Message, p *raft.Payload) { (&server{tc: s.tc}).Send(m, p) }
func (s *storeServer) Jitter(raft.Duration) raft.Duration {
	return raft.Duration(s.member.ID-1) * 15 * millisecond
}

// newStoreServer bootstraps and starts one server of a cluster with count servers.
func newStoreServer(tc *testCluster, storage syncStore, id raft.ID, count int) *storeServer {
	tc.t.Helper()
	s := &storeServer{syncStore: storage, tc: tc, member: memberOf(id)}
	initial := configurationOf(count)
	if refusal := new(raft.Driver).Bootstrap(s, &raft.Identity{Cluster: clusterID, Self: s.member}, &initial); refusal.Code != raft.OK {
		tc.t.Fatalf("bootstrap of %d: %v", id, refusal)
	}
	s.start()
	return s
}

func (s *storeServer) start() {
	s.tc.t.Helper()
	s.driver, s.applied, s.down = raft.Driver{}, 0, false
	if refusal := s.driver.Start(&s.tc.settings, s, s, s); refusal.Code != raft.OK {
		s.tc.t.Fatalf("start of %d: %v", s.member.ID, refusal)
	}
	s.applyCommitted()
}

// applyCommitted applies what is committed.
func (s *storeServer) applyCommitted() {
	var into [8]raft.Entry
	for {
		n, snapshot := s.driver.Next(into[:])
		switch {
		case snapshot != nil:
			s.applied = snapshot.Index
		case n > 0:
			s.applied = into[n-1].Index
		default:
			return
		}
		s.driver.Applied(s.applied)
	}
}

// receive gives a server a message made by hand, with its entries.
func (s *storeServer) receive(m raft.Message, entries ...raft.Entry) {
	s.tc.t.Helper()
	m.Cluster, m.To = clusterID, s.member
	for _, e := range entries {
		m.EntryTerm, m.Configured = e.Term, e.Kind == raft.ConfigurationChange
		m.Bytes += uint32(len(e.Data))
	}
	if m.Kind == raft.Append {
		m.Last = m.Index + raft.Index(len(entries))
	}
	if refusal := s.driver.Receive(&m, &raft.Payload{Entries: entries}); refusal.Code != raft.OK {
		s.tc.t.Fatalf("server %d refuses %s: %v", s.member.ID, &packet{Message: m}, refusal)
	}
	s.applyCommitted()
}

// snapshot takes a snapshot of what is applied and drops the log up to an index.
func (s *storeServer) snapshot(through raft.Index) {
	s.tc.t.Helper()
	var taken raft.Snapshot
	if !s.TakeSnapshot(s.applied, []byte("state"), &taken) {
		s.tc.t.Fatal("the snapshot does not fit")
	}
	if refusal := s.driver.Compact(&taken, through); refusal.Code != raft.OK {
		s.tc.t.Fatalf("server %d refuses a snapshot at %d: %v", s.member.ID, s.applied, refusal)
	}
}

// emptyTestCluster has time and a network, but no servers.
func emptyTestCluster(t testing.TB) *testCluster {
	return &testCluster{t: t, now: 1000 * millisecond, settings: defaultSettings()}
}
