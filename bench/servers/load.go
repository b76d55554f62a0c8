package servers

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// keys is how many different ones there are.
const keys = 1000

var names = func() (all [keys]string) {
	for i := range all {
		all[i] = fmt.Sprintf("key-%06d", i)
	}
	return all
}()

// A load is one kind of work: callers that each wait for an answer before they ask again.
type load struct {
	Callers int    `json:"callers"`
	Bytes   int    `json:"valueBytes"`
	Work    string `json:"work"`
	reads   int    // of a hundred requests
}

func (l *load) String() string {
	return fmt.Sprintf("%s of %d B, %d callers", l.Work, l.Bytes, l.Callers)
}

// loads are all kinds, or for a quick run a few.
func loads(quick bool) []load {
	callers, sizes := []int{1, 64, 1024}, []int{128, 4096}
	if quick {
		callers, sizes = []int{1, 64}, []int{128}
	}
	var all []load
	for _, bytes := range sizes {
		for _, work := range []load{{Work: "writes"}, {Work: "reads", reads: 100}, {Work: "half reads", reads: 50}} {
			for _, count := range callers {
				work.Callers, work.Bytes = count, bytes
				all = append(all, work)
			}
		}
	}
	return all
}

// A turnResult is what one system did in one turn. Times are in microseconds.
type turnResult struct {
	second         float64 // requests
	p50, p99, p999 float64 // latencies
	processor      float64 // time of the nodes' processors, for a request
}

// quantile is a latency that a given part of all did not exceed, of sorted ones.
func quantile(latencies []time.Duration, part float64) time.Duration {
	return latencies[min(int(part*float64(len(latencies))), len(latencies)-1)]
}

func microseconds(d time.Duration) float64 { return float64(d.Nanoseconds()) / 1000 }

// run puts a system under a load for a time. What is asked in the first tenth of it does not
// count.
func (l *load) run(c *cluster, s store, length time.Duration) (_ *turnResult, err error) {
	if c.connect == nil {
		return l.runInProcess(c, length)
	}
	ctx, cancel := context.WithTimeout(context.Background(), length+timeout)
	defer cancel()
	value := valueOf(l.Bytes)
	begin := time.Now().Add(length / 10)
	end := begin.Add(length)
	results, failures := make([][]time.Duration, l.Callers), make([]error, l.Callers)
	stopScraping := c.scrape()
	defer func() { err = errors.Join(err, stopScraping()) }()
	var tasks sync.WaitGroup
	for caller := range l.Callers {
		tasks.Go(func() { results[caller], failures[caller] = l.call(ctx, s, value, begin, end) })
	}
	time.Sleep(time.Until(begin))
	before, err := c.processorTime()
	if err != nil {
		return nil, err
	}
	time.Sleep(time.Until(end))
	after, err := c.processorTime()
	if err != nil {
		return nil, err
	}
	tasks.Wait()
	if err := errors.Join(failures...); err != nil {
		return nil, fmt.Errorf("%s: %w", c.name, err)
	}
	latencies := slices.Concat(results...)
	if len(latencies) == 0 {
		latencies = []time.Duration{length} // at the least
	}
	slices.Sort(latencies)
	return &turnResult{
		second: float64(len(latencies)) / length.Seconds(), processor: microseconds(after-before) / float64(len(latencies)),
		p50: microseconds(quantile(latencies, .5)), p99: microseconds(quantile(latencies, .99)), p999: microseconds(quantile(latencies, .999)),
	}, nil
}

// call is one caller. It returns how long the requests took that were answered between
// begin and end.
func (l *load) call(ctx context.Context, s store, value []byte, begin, end time.Time) ([]time.Duration, error) {
	var latencies []time.Duration
	for {
		asked := time.Now()
		if !asked.Before(end) {
			return latencies, nil
		}
		err := l.request(ctx, s, value)
		if err != nil {
			return nil, err
		}
		if answered := time.Now(); answered.After(begin) && answered.Before(end) {
			latencies = append(latencies, answered.Sub(asked))
		}
	}
}

func (l *load) request(ctx context.Context, s store, value []byte) error {
	name := names[rand.IntN(keys)]
	if rand.IntN(100) >= l.reads {
		return s.put(ctx, name, value)
	}
	length, err := s.get(ctx, name)
	if err == nil && length != len(value) {
		err = fmt.Errorf("%s has %d bytes and not the %d that were put", name, length, len(value))
	}
	return err
}

// fill gives all keys a value of the load's size, so that reads have something to read.
func (l *load) fill(s store) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return fill(ctx, s, keys, func(number int) string { return names[number] }, make([]byte, l.Bytes))
}
