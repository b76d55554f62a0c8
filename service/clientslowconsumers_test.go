package service_test

// These tests hold that a caller who reads a stream slowly changes nothing for the other calls of its client.

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// feed changes the key "feed" ten times a second, until the returned function is called.
func feed(c *fixtures.Cluster, bytesPerSecond int) (stop func()) {
	feeder := c.NewClient()
	return every(100*time.Millisecond, func() { _, _ = feeder.Put(c.Ctx, "feed", make([]byte, bytesPerSecond/10)) })
}

// stuckConsumers each open a stream for which data keeps arriving, and don't read that data.
var stuckConsumers = map[string]func(*fixtures.Cluster, *countedClient){
	"a watch": blockAWatch,
	"a stream of the application's own": func(c *fixtures.Cluster, through *countedClient) {
		connection, err := through.At(balancerAddress)
		expect.Success(c, err)
		expect.Success(c, expect.ErrOf(api.NewKeyValueClient(connection).Watch(c.Context(), &api.WatchRequest{Prefix: "feed"})))
	},
}

// callsBesideConsumers each prepare a call, and return the function that makes it.
var callsBesideConsumers = map[string]func(*failoverCell) func(context.Context) error{
	"a read": func(c *failoverCell) func(context.Context) error {
		return func(ctx context.Context) error { return expect.ErrOf(c.through.Range(ctx, client.Range{Prefix: "a"})) }
	},
	"a lock": func(c *failoverCell) func(context.Context) error { return c.lockAnother },
	"a watch": func(c *failoverCell) func(context.Context) error {
		watched := follow(c.Cluster, c.through)
		return func(ctx context.Context) error {
			revision := change(c.Cluster, c.NewClient())
			<-ctx.Done()
			return watched.hasSeen(revision)
		}
	},
}

func TestACallLeavesAFrozenServerBesideAStreamThatNobodyReads(t *testing.T) {
	for consumerName, consume := range stuckConsumers {
		for callName, prepare := range callsBesideConsumers {
			for _, bytesPerSecond := range slow.Pick([]int{20_000}, []int{2000, 20_000, 200_000, 2_000_000}) {
				for frozen := raft.ID(1); frozen <= 3; frozen++ {
					t.Run(fmt.Sprint(consumerName, "/", callName, "/", bytesPerSecond, "/", frozen), func(t *testing.T) {
						t.Parallel()
						fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
							var watchedAt atomic.Uint32
							through, ejected := clientOfStreamBalancer(c, leadingWatchesTo(&watchedAt, leadingRequestsTo(frozen)))
							change(c, through.Client)
							watchedAt.Store(uint32(frozen))
							call := prepare(&failoverCell{Cluster: c, through: through})
							watchedAt.Store(uint32(frozen%3 + 1))
							consume(c, through)
							defer feed(c, bytesPerSecond)()
							time.Sleep(time.Second)
							silence(c, frozen)
							defer c.Network.Heal()
							time.AfterFunc(2*time.Second, func() { ejected.Store(uint32(frozen)) })
							expect.Success(c, call(fixtures.WithTimeout(c, 2*failoverBound)))
						})
					})
				}
			}
		}
	}
}

func leadingWatchesTo(id *atomic.Uint32, otherwise streamPolicy) streamPolicy {
	return func(method string) raft.ID {
		if method == api.KeyValue_Watch_FullMethodName {
			return raft.ID(id.Load())
		}
		return otherwise(method)
	}
}

// The list's pages fill the link for half a minute, although its loop has stopped at the first page.
func TestAReadLeavesAFrozenServerBesideAListThatNobodyReads(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		frozen := c.Follower()
		through, ejected := clientOfStreamBalancer(c, func(method string) raft.ID {
			if method == api.KeyValue_Pipeline_FullMethodName {
				return frozen
			}
			return frozen%3 + 1
		})
		for i := range 200 {
			expect.Success(c, expect.ErrOf(through.Put(c.Ctx, fmt.Sprint("b", i), make([]byte, 20_000))))
		}
		c.Network.SetBufferBytes(2 << 10)
		impairClientLinks(c, memnet.Impairment{ByteTime: time.Second / 125_000})
		defer c.Network.Heal()
		for _, err := range through.List(c.Context(), client.Range{Prefix: "b", Limit: 1}) {
			expect.Success(c, err)
			silence(c, frozen)
			time.AfterFunc(2*time.Second, func() { ejected.Store(uint32(frozen)) })
			_, _, err = through.Get(fixtures.WithTimeout(c, 2*failoverBound), "a", client.Linearizable)
			expect.Success(c, err)
			break
		}
	})
}

// The loop takes two changes for each three that are made. In the long run, it falls behind by more than gRPC buffers.
func TestASlowLoopAtAHealthyServerLosesNoChangeAndCostsNothing(t *testing.T) {
	const valueBytes = 5000
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		through, _ := clientOfStreamBalancer(c, inTurn())
		cell, feeder := &failoverCell{Cluster: c, through: through}, c.NewClient()
		last := change(c, through.Client)
		defer every(time.Second, func() { _, _ = feeder.Put(c.Context(), "feed", make([]byte, valueBytes)) })()
		end, changes := time.Now().Add(slow.Pick(time.Minute, time.Hour)), int64(0)
		for event, err := range through.Watch(c.Context(), "feed", last) {
			if err != nil || event.Revision != last+1 {
				c.Fatalf("got revision %d and %v, want %d", event.Revision, err, last+1)
			}
			last, changes = event.Revision, changes+1
			expect.Success(c, cell.read("a", client.Linearizable))
			if time.Sleep(1500 * time.Millisecond); time.Now().After(end) {
				break
			}
		}
		const bufferedMax = 4 << 20
		if got, most := through.read.Load(), changes*(valueBytes+500)+bufferedMax; got > most || through.opened.Load() != 1 {
			c.Errorf("got %d bytes over %d connections, want at most %d over one", got, through.opened.Load(), most)
		}
	})
}
