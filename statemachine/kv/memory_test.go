package kv_test

import (
	"fmt"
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
