package memcluster

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// The invariants hold after each test. Package servicetest checks them too, in real time.

// An inspected is a service with the test hooks that its file testhooks.go provides.
type inspected interface {
	InUse() map[string]int64
	OpenConnections() int64
	StateHash(ctx context.Context) (string, error)
}

func inspect(s Service) inspected {
	return s.Cluster().(inspected) //nolint:errcheck // it has no other type
}

// ExpectIdleAndEqual waits until the counters of running services are zero, and compares their states.
func ExpectIdleAndEqual[S Service](t testing.TB, services map[raft.ID]S) {
	for id, s := range services {
		expectZero(t, fmt.Sprint("server ", id), func() map[string]int64 { return InUse(s) })
	}
	expectEqualStates(t, services)
}

// ExpectNoConnections waits until a closed service counts no connections.
func ExpectNoConnections(t testing.TB, s Service) {
	expectZero(t, "a closed service", func() map[string]int64 { return map[string]int64{"connections": inspect(s).OpenConnections()} })
}

// InUse returns the counters of a service and its server, or none if the server has ended.
func InUse(s Service) map[string]int64 {
	metrics, err := s.Server().Metrics(context.Background())
	if err != nil {
		return nil
	}
	counters := inspect(s).InUse()
	counters["waiting commands"], counters["waiting reads"] = int64(metrics.WaitingCommands), int64(metrics.WaitingReads)
	return counters
}

// expectZero waits until all counters are zero. A cancelled command counts until its outcome is known, or given up.
func expectZero(t testing.TB, owner string, counters func() map[string]int64) {
	for end := time.Now().Add(30 * time.Second); !t.Failed(); time.Sleep(5 * time.Millisecond) {
		zero := true
		for name, count := range counters() {
			if zero = zero && count == 0; count != 0 && time.Now().After(end) {
				t.Errorf("after the test, %s still counts %d %s", owner, count, name)
			}
		}
		if zero {
			return
		}
	}
}

// StateHash returns a hash of what a service has applied.
func StateHash(s Service) (string, error) { return inspect(s).StateHash(context.Background()) }

// A position is an index in the log of a cluster.
type position struct {
	cluster uint64
	applied raft.Index
}

// expectEqualStates compares the states of servers that have applied the same entries.
func expectEqualStates[S Service](t testing.TB, services map[raft.ID]S) {
	hashes := map[position]string{}
	for id, s := range services {
		at, hash, known := stateOf(s)
		if !known {
			continue
		}
		if other, is := hashes[at]; is && other != hash {
			t.Errorf("after the test, server %d and another one have applied %d entries, and their states differ: %s and %s", id, at.applied, hash, other)
		}
		hashes[at] = hash
	}
}

// catchUpTimeout is how long a server has to catch up with its leader, which it may not reach any more.
const catchUpTimeout = 200 * time.Millisecond

// stateOf returns the position and the hash of a service's state, or false if it has none or keeps changing.
func stateOf(s Service) (at position, hash string, known bool) {
	ctx := context.Background()
	limited, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	_ = s.Server().Read(limited, raft.Linearizable, func() {}) // if it fails, an earlier state is compared
	before, err := s.Server().Status(ctx)
	if err != nil {
		return position{}, "", false
	}
	if hash, err = StateHash(s); err != nil {
		return position{}, "", false
	}
	after, err := s.Server().Status(ctx)
	return position{after.Identity.Cluster, after.Applied}, hash, err == nil && after.Applied == before.Applied
}
