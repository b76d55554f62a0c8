package workload

import (
	"context"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// The usage patterns in this file keep data flowing on a client's connection while one of its requests is stuck. That traffic costs
// much CPU time, so it flows only around a failover. At other times, such an application sends single small writes.

const (
	busyKey = "u/busy"

	steadyBytes, steadyInterval = 16_000, 100 * time.Millisecond
	feedBytes, feedInterval     = 3000, 500 * time.Millisecond
)

// isFailoverDue reports whether the application may be going through a failover. That requires World.HasHardships,
// a quorum, fast disks, and a time limit for serving the application. In addition, the faults must have changed in
// the last two seconds, or the application must still be waiting, or the hardships must all have been repaired.
func (a *application) isFailoverDue() bool {
	w := a.world
	isRecent := w.Now()-w.LastFaultChange() < 2*time.Second || a.since != 0
	return w.HasHardships && w.HasQuorum() && !w.HasSlowDisks() && a.exemption() == "" && (isRecent || w.FailoverAllowance == 0)
}

// writeSteadily starts writes at a fixed rate during a failover, even if earlier writes are still waiting for their responses.
// Each of those writes needs a session, so in a tiny session table they would only evict each other.
func (a *application) writeSteadily(ctx context.Context) {
	var writes sync.WaitGroup
	for a.isFailoverDue() && a.sessionsMax() > tinySessionsMax && seeded.Sleep(ctx, steadyInterval) {
		writes.Go(func() { _ = a.send(ctx, a.newPut(busyKey, steadyBytes)) }) // send has recorded the error.
	}
	writes.Wait()
	_ = a.send(ctx, a.newPut(busyKey, 0))
}

// writeInWatchLoop writes a key for each change that another client makes, so that watch events pile up while a write waits.
func (a *application) writeInWatchLoop(ctx context.Context) {
	feeding, endFeed := context.WithCancel(ctx)
	var feeder sync.WaitGroup
	feeder.Go(func() {
		defer endFeed()
		for a.isFailoverDue() && seeded.Sleep(feeding, feedInterval) {
			_ = a.Put("feed", feedBytes, time.Second)
		}
	})
	a.needsNothing = true
	for _, err := range a.client.Watch(feeding, prefixes[1]+"feed", client.Now) {
		if err == nil {
			_ = a.send(ctx, a.newPut(busyKey, 0)) // send has recorded the error.
		}
	}
	a.needsNothing = false
	endFeed()
	feeder.Wait()
	_ = a.send(ctx, a.newPut(busyKey, 0))
}
