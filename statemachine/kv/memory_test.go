package kv_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func liveHeapBytes() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // Pools are emptied in two steps.
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

func TestTheEstimateOfTheMemoryIsWithinAFifthOfTheHeap(t *testing.T) {
	for _, ttl := range []time.Duration{0, time.Hour} {
		for _, valueBytes := range []int{1, 100, 1000} {
			store, before := kv.New(1), liveHeapBytes()
			for index, n := range rand.New(rand.NewPCG(1, 1)).Perm(5000) {
				change := kv.Change{Key: fmt.Sprintf("keys/%09d", n), Value: make([]byte, valueBytes), TTL: ttl}
				command, _ := kv.AppendTransaction(nil, nil, []kv.Change{change})
				store.Apply(raft.Index(index+1), command)
			}
			want := liveHeapBytes() - before
			if got := float64(store.MemoryBytes()); got < 0.8*want || got > 1.2*want {
				t.Errorf("values of %d bytes, time to live %v: got %.0f bytes, want about %.0f", valueBytes, ttl, got, want)
			}
		}
	}
}

func TestTheHistoryTakesOnlyTheMemoryOfItsEventsAndAtMost64MiB(t *testing.T) {
	before := liveHeapBytes()
	store := kv.New(math.MaxInt)
	command, _ := kv.Put("k", nil)
	for _, step := range []struct{ puts, wantBytes int }{{1, 1 << 20}, {1_200_000, 66 << 20}} {
		for range step.puts {
			store.Apply(1, command)
		}
		if got := liveHeapBytes() - before; got > float64(step.wantBytes) {
			t.Errorf("after %d puts: got %.0f bytes, want at most %d", step.puts, got, step.wantBytes)
		}
	}
	const want = 800_000
	if events, err := store.Events(nil, store.View().Revision()-want, want); len(events) != want {
		t.Errorf("got %d events (%v), want %d", len(events), err, want)
	}
}

func TestTheHistoryHasExactlyTheLatestEventsWhateverItsLength(t *testing.T) {
	for _, length := range []int{1, 63, 64, 65, 200} {
		store := kv.New(length)
		for last := 1; last < 500; last++ {
			command, _ := kv.Put(fmt.Sprint(last), nil)
			store.Apply(raft.Index(last), command)
			oldest := max(0, last-length)
			events, err := store.Events(nil, uint64(oldest), math.MaxInt)
			if len(events) != last-oldest {
				t.Fatalf("length %d at revision %d: got %d events (%v), want %d", length, last, len(events), err, last-oldest)
			}
			for i, event := range events {
				if want := fmt.Sprint(oldest + 1 + i); event.Key != want {
					t.Fatalf("length %d at revision %d: got the key %q, want %q", length, last, event.Key, want)
				}
			}
		}
	}
}
