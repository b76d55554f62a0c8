//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/callers"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/raft"
)

// failoverTimes are the measurements of killing leaders, in election timeouts T.
type failoverTimes struct {
	Count int `json:"count"`
	// Resumed is the time until the first write that began after the leader was killed is acknowledged.
	Resumed quantiles `json:"resumed"`
	// Elected is the time until another server logs that it leads.
	Elected quantiles `json:"elected"`
	// Split is how many elections took more than one term, because votes were split.
	Split int `json:"split"`
}

// quantiles say how long something took.
type quantiles struct {
	Median float64 `json:"median"`
	P95    float64 `json:"p95"`
	Worst  float64 `json:"worst"`
}

func quantilesOf(took []float64) quantiles {
	slices.Sort(took)
	return quantiles{took[len(took)/2], took[(len(took)*95-1)/100], took[len(took)-1]}
}

// killLeaders kills the leader a number of times while clients work, and measures how long it takes until writes resume.
func (c *cluster) killLeaders(ctx context.Context, times int, w *callers.Group, random *rand.Rand, progress func(uint64)) (*failoverTimes, error) {
	result := &failoverTimes{Count: times}
	var resumed, elected []float64
	for len(resumed) < times {
		w.Turn()
		leader, term, err := c.leader(ctx)
		if err != nil {
			return nil, err
		}
		// A server that was just started denies its vote for an election timeout. And a leader should fail at any moment
		// between two heartbeats.
		if err := proccluster.Sleep(ctx, c.timeout+time.Duration(random.Int64N(int64(c.timeout)))); err != nil {
			return nil, err
		}
		if s, err := proccluster.Status(ctx, c.Client, leader.ClientAddress); err != nil || s.GetRole() != raft.Leader.String() || s.GetTerm() != term {
			continue // on a busy machine another server may have become the leader
		}
		before, at := c.logs.Length(), time.Now()
		if err := leader.Kill(); err != nil {
			return nil, err
		}
		if err := awaitWrite(ctx, w); err != nil {
			return nil, err
		}
		resumed = append(resumed, time.Since(at).Seconds()/c.timeout.Seconds())
		next, err := c.logs.Await(ctx, before, leads(term))
		if err != nil {
			return nil, err
		}
		elected = append(elected, next.Time.Sub(at).Seconds()/c.timeout.Seconds())
		if next.Term > term+1 {
			result.Split++
		}
		if err := leader.start(ctx); err != nil {
			return nil, err
		}
		progress(uint64(len(resumed)))
	}
	result.Resumed, result.Elected = quantilesOf(resumed), quantilesOf(elected)
	return result, nil
}

// awaitWrite writes a key, and waits for the acknowledgement.
func awaitWrite(ctx context.Context, w *callers.Group) error {
	ctx, cancel := context.WithTimeout(ctx, proccluster.Timeout)
	defer cancel()
	if _, err := w.Write(ctx, "probe", nil); err != nil {
		return verdict.FindingError(fmt.Sprintf("nothing can be written after the leader was killed: %v", err))
	}
	return nil
}

// leads matches the log line of a server that leads in a later term.
func leads(after uint64) func(*proccluster.Line) bool {
	return func(l *proccluster.Line) bool {
		return l.Message == "there is a leader" && l.Role == "leader" && l.Term > after
	}
}
