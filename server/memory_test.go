package server_test

import (
	"runtime"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/register"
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
