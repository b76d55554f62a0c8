package servicetest

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/driftless-raft/driftless/internal/leaks"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
)

// checksInvariants reports whether the running test is one of this module. Those of other modules were not written to
// meet the invariants.
func checksInvariants() bool {
	build, known := debug.ReadBuildInfo()
	return known && build.Main.Path == "github.com/driftless-raft/driftless"
}

// An inspected is a service as its file testhooks.go shows it.
type inspected interface {
	InUse() map[string]int64
	OpenConnections() int64
	StateHash(ctx context.Context) (string, error)
}

func inspect(s *service.Service) inspected {
	return s.Cluster().(inspected) //nolint:errcheck // it has no other type
}

// expectInvariants has the end of the test check the cluster.
func (c *Cluster) expectInvariants() {
	if !checksInvariants() {
		return
	}
	leaks.Check(c.TB)
	c.unchecked = true
}

// stopAtEnd stops a service at the end of the test. The first call checks the cluster while all of it still runs.
func (c *Cluster) stopAtEnd(s *service.Service) {
	if c.unchecked {
		c.unchecked = false
		for id, s := range c.Services {
			c.expectZero(fmt.Sprint("server ", id), func() map[string]int64 { return inUse(s) })
		}
		c.expectEqualStates()
	}
	c.kill(s)
	if checksInvariants() {
		c.expectZero("a closed service", func() map[string]int64 { return map[string]int64{"connections": inspect(s).OpenConnections()} })
	}
}

// inUse returns the counters of a service and its server, or none if the server has ended.
func inUse(s *service.Service) map[string]int64 {
	metrics, err := s.Server().Metrics(context.Background())
	if err != nil {
		return nil
	}
	counters := inspect(s).InUse()
	counters["waiting commands"], counters["waiting reads"] = int64(metrics.WaitingCommands), int64(metrics.WaitingReads)
	return counters
}

// expectZero waits until all counters are zero. A cancelled command counts until its outcome is known, or given up.
func (c *Cluster) expectZero(owner string, counters func() map[string]int64) {
	for end := time.Now().Add(Timeout / 2); !c.Failed(); time.Sleep(5 * time.Millisecond) {
		zero := true
		for name, count := range counters() {
			if zero = zero && count == 0; count != 0 && time.Now().After(end) {
				c.Errorf("after the test, %s still counts %d %s", owner, count, name)
			}
		}
		if zero {
			return
		}
	}
}

// A position is an index in the log of a cluster.
type position struct {
	cluster uint64
	applied raft.Index
}

// expectEqualStates compares the states of servers that have applied the same entries.
func (c *Cluster) expectEqualStates() {
	hashes := map[position]string{}
	for id, s := range c.Services {
		at, hash, known := stateOf(s)
		if !known {
			continue
		}
		if other, is := hashes[at]; is && other != hash {
			c.Errorf("after the test, server %d and another one have applied %d entries, and their states differ: %s and %s", id, at.applied, hash, other)
		}
		hashes[at] = hash
	}
}

// catchUpTimeout is how long a server has to catch up with its leader, which it may not reach any more.
const catchUpTimeout = 200 * time.Millisecond

// stateOf returns the position and the hash of a service's state, or false if it has none or keeps changing.
func stateOf(s *service.Service) (at position, hash string, known bool) {
	ctx := context.Background()
	limited, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	_ = s.Server().Read(limited, raft.Linearizable, func() {}) // if it fails, an earlier state is compared
	before, err := s.Server().Status(ctx)
	if err != nil {
		return position{}, "", false
	}
	if hash, err = inspect(s).StateHash(ctx); err != nil {
		return position{}, "", false
	}
	after, err := s.Server().Status(ctx)
	return position{after.Identity.Cluster, after.Applied}, hash, err == nil && after.Applied == before.Applied
}
