package server_test

import (
	"bytes"
	"io"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine"
)

// A heavyMachine saves many bytes, and keeps none of them in memory.
type heavyMachine struct{ register.Machine }

const heavyBytes = 64 << 20

func (*heavyMachine) SnapshotBytes() int { return heavyBytes }

func (*heavyMachine) Save(into []byte) int {
	clear(into[:heavyBytes])
	return heavyBytes
}

func (*heavyMachine) Load([]byte) statemachine.Damage { return statemachine.Intact }

func heap() uint64 {
	var now runtime.MemStats
	runtime.GC()
	runtime.GC() // what finalizers and pools held
	runtime.ReadMemStats(&now)
	return now.HeapAlloc
}

func TestAServerKeepsNoCopyOfTheSnapshotItHasLoaded(t *testing.T) {
	config := &server.Config{Directory: t.TempDir(), ElectionTimeout: 50 * time.Millisecond}
	first, err := server.New(config, new(heavyMachine))
	if err != nil {
		t.Fatal(err)
	}
	initial := raft.Configuration{Voters: 1, Members: [raft.MaxMembers]raft.Member{{ID: 1, Incarnation: 1}}}
	if err := first.Bootstrap(t.Context(), &raft.Identity{Cluster: 1, Self: initial.Members[0]}, &initial); err != nil {
		t.Fatal(err)
	}
	for status := (server.Status{}); status.Snapshot == 0; time.Sleep(time.Millisecond) {
		if status, err = first.Status(t.Context()); err != nil {
			t.Fatal(err)
		}
		_ = first.Compact(t.Context()) // refused until something is applied, and while it is done
	}
	if err := first.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	before := heap()
	second, err := server.New(config, new(heavyMachine))
	if err != nil {
		t.Fatal(err)
	}
	if after := heap(); after > before+heavyBytes/2 {
		t.Errorf("%d MiB more are in use after a snapshot of %d was loaded", (after-before)>>20, heavyBytes>>20)
	}
	if err := second.Close(t.Context()); err != nil {
		t.Error(err)
	}
}

// A bulkyStream streams heavyBytes of one value, and notes the most live heap at the end of a snapshot.
type bulkyStream struct {
	value byte
	heap  *atomic.Uint64
}

func (bulkyStream) Apply(raft.Index, []byte) []byte { return nil }
func (bulkyStream) Query([]byte) []byte             { return nil }
func (bulkyStream) Restore(io.Reader) error         { return nil }

func (b bulkyStream) Snapshot() (write func(io.Writer) error, release func(), err error) {
	return func(to io.Writer) error {
		chunk := bytes.Repeat([]byte{b.value}, 64<<10)
		for range heavyBytes / len(chunk) {
			if _, err := to.Write(chunk); err != nil {
				return err
			}
		}
		b.heap.Store(max(b.heap.Load(), heap()))
		return nil
	}, nil, nil
}

func TestAnInitialStateReachesAnotherMemberWithoutACopyInMemory(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var most atomic.Uint64
	var servers []*server.Server
	for value := range byte(2) {
		s, err := server.New(&server.Config{Directory: t.TempDir()}, statemachine.Adapt(bulkyStream{value + 1, &most}))
		must(err)
		t.Cleanup(func() { _ = s.Close(t.Context()) })
		servers = append(servers, s)
	}
	before := heap()
	initial := raft.Configuration{Voters: 0b11, Members: [raft.MaxMembers]raft.Member{memberWith(1), memberWith(2)}}
	for i, s := range servers {
		must(s.Locate(t.Context(), initial.Members[1-i].ID, servers[1-i].Address(), ""))
		must(s.Bootstrap(t.Context(), &raft.Identity{Cluster: 7, Self: initial.Members[i]}, &initial))
	}
	for _, s := range servers {
		_, err := s.Applied(t.Context(), 1)
		must(err)
	}
	if got, want := most.Load(), before+heavyBytes*3/4; got > want {
		t.Errorf("got a live heap of %d MiB during a snapshot, want at most %d", got>>20, want>>20)
	}
}
