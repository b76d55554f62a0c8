package coordination

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
)

func withClient(t *testing.T, test func(t *testing.T, c *client.Client)) {
	virtualtime.Test(t, func(t *testing.T) {
		cluster := memcluster.New(t, 3, func(_ raft.ID, clients net.Listener, own server.Config) (*service.Service, error) {
			return service.New(&service.Config{Listener: clients, Server: own})
		})
		cluster.Start()
		cluster.Bootstrap(memcluster.ID)
		test(t, cluster.NewClient(1))
	})
}

func TestAJobRunsOnOneOfThreeMachines(t *testing.T) {
	withClient(t, func(t *testing.T, c *client.Client) {
		var runs atomic.Int32
		var machines sync.WaitGroup
		job := func(ctx context.Context) error { runs.Add(1); time.Sleep(2 * ttl); return ctx.Err() }
		for range 3 {
			machines.Go(func() {
				if err := RunOnce(t.Context(), c, "monday", job); err != nil {
					t.Error(err)
				}
			})
		}
		if machines.Wait(); runs.Load() != 1 {
			t.Errorf("got %d runs, want 1", runs.Load())
		}
	})
}

func TestPrimariesFollowEachOtherWithRisingTokens(t *testing.T) {
	withClient(t, func(t *testing.T, c *client.Client) {
		var tokens []uint64
		var candidates sync.WaitGroup
		for _, address := range []string{"one", "two"} {
			candidates.Go(func() {
				ServeAsPrimary(t.Context(), c, address, func(ctx context.Context, token uint64) {
					time.Sleep(time.Second)
					if got, _, _ := c.Get(ctx, "primary", client.Linearizable); string(got.Value) == address {
						tokens = append(tokens, token)
					}
				})
			})
		}
		if candidates.Wait(); !slices.Equal(tokens, []uint64{1, 3}) {
			t.Errorf("got the tokens %v, want 1 and 3", tokens)
		}
	})
}

func TestAnInstanceIsListedUntilItsTimeAfterItsDeath(t *testing.T) {
	withClient(t, func(t *testing.T, c *client.Client) {
		const life = 21 * time.Second
		alive, die := context.WithTimeout(t.Context(), life)
		defer die()
		go Register(alive, c, "one", ttl)
		begun := time.Now()
		for now, err := range c.Mirror(t.Context(), "services/") {
			if err != nil || now.Revision > 0 && len(now.Items) == 0 {
				break
			}
		}
		if got := time.Since(begun); got < life || got > life+ttl {
			t.Errorf("got %v, want %v to %v", got, life, life+ttl)
		}
	})
}

func TestOfTwoMovesFromOneRevisionOnlyTheFirstIsMade(t *testing.T) {
	withClient(t, func(t *testing.T, c *client.Client) {
		MoveDatabase(t.Context(), c, 0, "a", "1")
		moved, err := MoveDatabase(t.Context(), c, 0, "b", "2")
		if port, _, _ := c.Get(t.Context(), "db/port", client.Linearizable); moved || err != nil || string(port.Value) != "1" {
			t.Errorf("got %v, %v and the port %q, want false and 1", moved, err, port.Value)
		}
	})
}
