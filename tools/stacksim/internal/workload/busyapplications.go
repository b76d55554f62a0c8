package workload

import (
	"context"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// These habits keep bytes moving on a client's connection while its request is stuck. Their traffic costs much processor
// time, so it flows only while a failover is due. At other times, such an application sends single small writes.

const (
	busyKey = "u/busy"

	steadyBytes, steadyInterval = 16_000, 100 * time.Millisecond
	feedBytes, feedInterval     = 3000, 500 * time.Millisecond
)

// isFailoverDue reports whether a hardship has recently begun or ended in a cluster that has a quorum.
func (a *application) isFailoverDue() bool {
	w := a.world
	isRecent := w.Now()-w.ChangedAt() < 2*time.Second || a.since != 0
	return w.IsEnduring && w.HasQuorum() && !w.HasSlowDisks() && a.excuse() == "" && (isRecent || w.Allowance == 0)
}

// writeSteadily begins each write on time, although the earlier writes may still be waiting.
func (a *application) writeSteadily(ctx context.Context) {
	var writes sync.WaitGroup
	for a.isFailoverDue() && seeded.Sleep(ctx, steadyInterval) {
		writes.Go(func() { _ = a.send(ctx, a.newPut(busyKey, steadyBytes)) }) // The call has noted its error.
	}
	writes.Wait()
	_ = a.send(ctx, a.newPut(busyKey, 0))
}

// writeInWatchLoop writes a key for each change that another client makes, so the changes pile up while a write waits.
func (a *application) writeInWatchLoop(ctx context.Context) {
	feeding, endFeed := context.WithCancel(ctx)
	var feeder sync.WaitGroup
	feeder.Go(func() {
		defer endFeed()
		for a.isFailoverDue() && seeded.Sleep(feeding, feedInterval) {
			_ = a.Put("feed", feedBytes, time.Second) // The model has the error.
		}
	})
	a.needsNothing = true
	for _, err := range a.client.Watch(feeding, prefixes[1]+"feed", client.Now) {
		if err == nil {
			_ = a.send(ctx, a.newPut(busyKey, 0)) // The call has noted its error.
		}
	}
	a.needsNothing = false
	endFeed()
	feeder.Wait()
	_ = a.send(ctx, a.newPut(busyKey, 0))
}
