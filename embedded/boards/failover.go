//go:build unix

package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/embedded/emulator"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// failovers summarizes the time from losing a leader to the next leader, in
// election timeouts (T).
type failovers struct {
	Count  int     `json:"count"`
	Median float64 `json:"median"`
	P95    float64 `json:"p95"`
	Worst  float64 `json:"worst"`
	// Split is how many of them took more than one term, because votes were split or a
	// candidate was not heard.
	Split int `json:"split"`
}

// measureFailovers repeatedly removes the leader and measures the time to the next
// one.
func (f *fleet) measureFailovers(ctx context.Context, times int, progress func(uint64)) (*failovers, error) {
	for _, b := range f.boards { // a board with a full log would not campaign
		if _, err := f.execute(ctx, b, "compact"); err != nil {
			return nil, err
		}
	}
	result := &failovers{Count: times}
	took := make([]float64, times)
	for round := range times {
		lost, next, err := f.loseLeader(ctx, f.durable && round%2 == 1)
		if err != nil {
			return nil, err
		}
		took[round] = next.since.Sub(lost.since).Seconds() / electionTimeout.Seconds()
		if next.term > lost.term+1 {
			result.Split++
		}
		progress(uint64(round) + 1)
	}
	slices.Sort(took)
	result.Median, result.P95, result.Worst = took[times/2], took[(times*95-1)/100], took[times-1]
	return result, nil
}

// loseLeader powers off or isolates the leader until another one appears. Both
// times are on the switch's clock: lost.since is just before the fault, and
// next.since is the new leader's first message.
func (f *fleet) loseLeader(ctx context.Context, byPower bool) (lost, next leadership, err error) {
	if lost, err = f.awaitStableLeader(ctx); err != nil {
		return lost, next, err
	}
	// It may happen at any moment between two heartbeats.
	if err := pause(ctx, time.Duration(f.random.Int64N(int64(heartbeat)))); err != nil {
		return lost, next, err
	}
	leader := f.boards[lost.leader-1]
	lost.since = time.Now()
	if byPower {
		err = f.cut(leader)
	} else {
		f.isolate(leader)
	}
	if err != nil {
		return lost, next, err
	}
	within, cancel := context.WithTimeoutCause(ctx, waitTimeout, verdict.FindingError(fmt.Sprintf("no leader was elected after the loss of %v", leader)))
	defer cancel()
	next, err = f.elections.after(within, lost.term)
	f.cable.Set(emulator.NoFaults)
	if err == nil && byPower {
		err = f.restart(ctx, leader)
	}
	return lost, next, err
}

// isolate drops all frames to and from one board, and no others.
func (f *fleet) isolate(b *board) {
	f.events.printf("%v is cut off", b)
	f.cable.Set(func(from, to int) []time.Duration {
		if from == b.number || to == b.number {
			return nil
		}
		return emulator.NoFaults(from, to)
	})
}

// awaitStableLeader waits until all boards have followed one leader for an election timeout.
func (f *fleet) awaitStableLeader(ctx context.Context) (leadership, error) {
	var now leadership
	err := f.until(ctx, "the boards did not agree on a leader although no fault is active", func() (bool, error) {
		now = f.elections.latest()
		return time.Since(now.since) > electionTimeout && f.elections.followed(time.Now().Add(-2*heartbeat)), nil
	})
	return now, err
}
