package keys

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/wording"
)

// BenchCommand is `driftless bench`.
type BenchCommand struct {
	Clients       int           `default:"64" placeholder:"N" help:"Number of concurrent clients (default: ${default}). Each waits for a response before it sends its next request."`
	For           time.Duration `default:"10s" placeholder:"TIME" help:"Duration of the benchmark (default: ${default})."`
	Reads         int           `default:"0" placeholder:"PERCENT" help:"Percentage of requests that are reads (default: ${default}). The rest are writes."`
	Bytes         int           `default:"128" placeholder:"BYTES" help:"Size of each value (default: ${default})."`
	connect.Flags `embed:""`
}

// Help returns the long description for `driftless bench --help`.
func (BenchCommand) Help() string {
	return `The benchmark writes keys under driftless-bench/ and deletes them when it finishes. For
comparisons with other systems, see docs/internals/performance.md.`
}

// Validate is called by kong.
func (b *BenchCommand) Validate() error {
	switch {
	case b.Clients < 1 || b.Clients > 10_000:
		return fmt.Errorf("--clients is %d, but must be from 1 to 10,000", b.Clients)
	case b.For <= 0:
		return fmt.Errorf("--for is %v, but must be a time such as 10s", b.For)
	case b.Reads < 0 || b.Reads > 100:
		return fmt.Errorf("--reads is %d, but must be from 0 to 100", b.Reads)
	case b.Bytes < 0 || b.Bytes > 1<<20:
		return fmt.Errorf("--bytes is %d, but must be from 0 to 1,048,576", b.Bytes)
	}
	return nil
}

// A BenchResult is the output of `bench`.
type BenchResult struct {
	Clients int           `json:"clients"`          // the number of concurrent callers
	Seconds float64       `json:"seconds"`          // the duration of the measurement
	Writes  *requestStats `json:"writes,omitempty"` // write statistics, if there were writes
	Reads   *requestStats `json:"reads,omitempty"`  // linearizable reads, if there were any
}

// requestStats are the throughput and latency of one kind of request.
type requestStats struct {
	Count     int     `json:"count"`      // answered requests
	PerSecond float64 `json:"per_second"` // the total throughput of all clients
	P50       float64 `json:"p50_ms"`     // median latency
	P99       float64 `json:"p99_ms"`     // 99th percentile
	Worst     float64 `json:"worst_ms"`   // maximum latency
}

// Run measures a cluster, and removes its own keys even if the measurement fails.
func (b *BenchCommand) Run(s cli.Streams) error {
	if b.Timeout > 0 { // A timeout of 0 means no limit, and stays 0.
		b.Timeout += b.For
	}
	return b.WithClient(s, func(ctx context.Context, c *client.Client, _ *connect.Context) error {
		brief, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		// Check the permission to write first, so that a client without it fails before there is anything to clean up.
		_, _, err := c.Delete(brief, benchKey(0))
		if refusal, is := errors.AsType[*client.Error](err); is && refusal.Reason == protocol.NotAllowed {
			return err
		}
		measured, err := b.measure(ctx, c)
		left := b.clean(ctx, c)
		if err == nil {
			err = s.Print(b.JSON, measured)
		}
		if left == nil {
			return err
		}
		if err != nil && !errors.Is(ctx.Err(), context.Canceled) { // Ctrl-C needs no message
			fmt.Fprintln(s.Err, "driftless: "+operator.MessageOf(err))
		}
		return operator.Partial(fmt.Errorf("keys that begin with %s may be left: %s", benchPrefix, operator.MessageOf(left)))
	})
}

const (
	benchPrefix = "driftless-bench/"
	benchKeys   = 1000
	// cleanupTimeout limits the removal of the keys after the measurement.
	cleanupTimeout = 10 * time.Second
)

func benchKey(number int) string { return fmt.Sprintf("%s%03d", benchPrefix, number%benchKeys) }

// isRead reports whether a request is a read. Reads are spread evenly over each hundred requests of a client.
func (b *BenchCommand) isRead(number, request int) bool { return (number+request)*37%100 < b.Reads }

// measure sends requests from all clients for the given time.
func (b *BenchCommand) measure(ctx context.Context, c *client.Client) (*BenchResult, error) {
	value := make([]byte, b.Bytes)
	// For each client, took holds the latencies of its writes and of its reads.
	took := make([][2][]time.Duration, b.Clients)
	begun := time.Now()
	err := b.runClients(ctx, func(ctx context.Context, number int) error {
		for request := 0; time.Since(begun) < b.For; request++ {
			kind, at, key := 0, time.Now(), benchKey(number+request*b.Clients)
			var err error
			if b.isRead(number, request) {
				kind = 1
				_, _, err = c.Get(ctx, key, client.Linearizable)
			} else {
				_, err = c.Put(ctx, key, value)
			}
			if err != nil {
				return err
			}
			took[number][kind] = append(took[number][kind], time.Since(at))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	result := &BenchResult{Clients: b.Clients, Seconds: time.Since(begun).Seconds()}
	var all [2][]time.Duration
	for i := range took {
		all[0], all[1] = append(all[0], took[i][0]...), append(all[1], took[i][1]...)
	}
	result.Writes, result.Reads = statsOf(all[0], result.Seconds), statsOf(all[1], result.Seconds)
	return result, nil
}

// runClients runs a function for all clients concurrently. The first error cancels the others, and is returned.
func (b *BenchCommand) runClients(ctx context.Context, do func(ctx context.Context, number int) error) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	failed := make(chan error, b.Clients)
	var clients sync.WaitGroup
	for number := range b.Clients {
		clients.Go(func() {
			if err := do(ctx, number); err != nil {
				failed <- err
				end()
			}
		})
	}
	clients.Wait()
	select {
	case err := <-failed:
		return err
	default:
		return nil
	}
}

// clean removes what was written, also when the context has ended.
func (b *BenchCommand) clean(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	return b.runClients(ctx, func(ctx context.Context, number int) error {
		for ; number < benchKeys; number += b.Clients {
			if _, _, err := c.Delete(ctx, benchKey(number)); err != nil {
				return err
			}
		}
		return nil
	})
}

func statsOf(took []time.Duration, seconds float64) *requestStats {
	if len(took) == 0 {
		return nil
	}
	slices.Sort(took)
	at := func(share float64) float64 {
		return float64(took[min(len(took)-1, int(share*float64(len(took))))].Microseconds()) / 1000
	}
	return &requestStats{Count: len(took), PerSecond: float64(len(took)) / seconds, P50: at(0.5), P99: at(0.99), Worst: at(1)}
}

// WriteText writes the result for people.
func (r *BenchResult) WriteText(out io.Writer) {
	fmt.Fprintf(out, "%s, %.1f s\n\n  %-8s %10s %10s %10s %10s\n",
		wording.Plural(r.Clients, "client"), r.Seconds, "", "a second", "p50 ms", "p99 ms", "worst ms")
	for _, row := range []struct {
		name string
		*requestStats
	}{{"writes", r.Writes}, {"reads", r.Reads}} {
		if row.requestStats != nil {
			fmt.Fprintf(out, "  %-8s %10.0f %10.2f %10.2f %10.2f\n", row.name, row.PerSecond, row.P50, row.P99, row.Worst)
		}
	}
}
