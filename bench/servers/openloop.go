package servers

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// backlogTimeout is how long a system that has fallen behind may take to answer the remaining requests.
const backlogTimeout = 5 * time.Minute

const (
	// sentMax is how many arrivals are sent at a time, as our client limits them. Further ones wait, which counts as
	// latency. Without a limit, the backlog of a system that falls behind takes all memory of the machine.
	sentMax = 4096
	// drainTimeout is how long after the last arrival answers are awaited.
	drainTimeout = time.Minute
)

// Arrivals are requests that are due at fixed moments, whatever has become of those before them.
type openLoopLoad struct {
	rate   float64 // a second
	length time.Duration
	keys   int
}

// A request is one of them. Its latency counts from when it was due, however late it was sent.
type request struct {
	due   time.Duration // since the beginning
	taken time.Duration
	// unanswered: the system has fallen behind for good, and taken is only a lower bound.
	unanswered bool
}

// run has all requests of a length of time write to a store, and waits for their answers. What fails is
// tried again: that is part of its latency.
func (a *openLoopLoad) run(ctx context.Context, s store, begin time.Time) []request {
	ctx, cancel := context.WithDeadline(ctx, begin.Add(a.length+drainTimeout))
	defer cancel()
	requests := make([]request, int(a.rate*a.length.Seconds()))
	value, sent := valueOf(valueBytes), make(chan struct{}, sentMax)
	var tasks sync.WaitGroup
	for i := range requests {
		r := &requests[i]
		r.due = time.Duration(float64(i) / a.rate * float64(time.Second))
		time.Sleep(time.Until(begin.Add(r.due)))
		sent <- struct{}{}
		tasks.Go(func() {
			r.unanswered = ctx.Err() != nil || putWithRetry(ctx, s, keyOf(rand.IntN(a.keys)), value) != nil
			r.taken = time.Since(begin) - r.due
			<-sent
		})
	}
	tasks.Wait()
	return requests
}

// capacity returns how many writes a second a store does for many callers, to the same keys as arrivals.
func capacity(s store, keys int, length time.Duration) (float64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), length+backlogTimeout)
	defer cancel()
	begin, value := time.Now(), valueOf(valueBytes)
	failures := make([]error, 1024)
	var writes atomic.Int64
	var tasks sync.WaitGroup
	for caller := range failures {
		tasks.Go(func() {
			for failures[caller] == nil && time.Since(begin) < length {
				failures[caller] = putWithRetry(ctx, s, keyOf(rand.IntN(keys)), value)
				writes.Add(1)
			}
		})
	}
	tasks.Wait()
	return float64(writes.Load()) / time.Since(begin).Seconds(), firstOf(failures)
}

// firstOf is the first of the failures, and how many there are: they can be as many as the requests.
func firstOf(failures []error) error {
	failed := slices.DeleteFunc(failures, func(err error) bool { return err == nil })
	if len(failed) == 0 {
		return nil
	}
	return fmt.Errorf("%d requests failed, the first: %w", len(failed), failed[0])
}

// retry repeats a write until it succeeds or the context ends.
func retry(ctx context.Context, write func() error) error {
	err := write()
	for err != nil && ctx.Err() == nil {
		time.Sleep(retryPause)
		err = write()
	}
	return err
}

func putWithRetry(ctx context.Context, s store, key string, value []byte) error {
	return retry(ctx, func() error { return s.put(ctx, key, value) })
}
