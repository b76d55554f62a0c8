package budget_test

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

// waysToList read one page, and return "OK" or the reason of their error.
var waysToList = map[string]func(context.Context, *grpc.ClientConn, *api.RangeRequest) string{
	"Range": func(ctx context.Context, c *grpc.ClientConn, r *api.RangeRequest) string {
		return outcomeOf(expect.ErrOf(api.NewKeyValueClient(c).Range(ctx, r)))
	},
	"List": func(ctx context.Context, c *grpc.ClientConn, r *api.RangeRequest) string {
		stream, err := api.NewCoordinationClient(c).List(ctx, r)
		if err == nil {
			_, err = stream.Recv()
		}
		return outcomeOf(err)
	},
	"Pipeline": func(ctx context.Context, c *grpc.ClientConn, r *api.RangeRequest) string {
		stream, err := api.NewKeyValueClient(c).Pipeline(ctx)
		if err != nil {
			return outcomeOf(err)
		}
		_ = stream.Send(&api.PipelineRequest{Questions: []*api.Question{{Request: &api.Question_Range{Range: r}}}})
		response, err := stream.Recv()
		if err != nil {
			return outcomeOf(err)
		}
		return outcomeOf(errorIn(response.GetAnswers()[0]))
	},
}

// withPages runs a test with a page of half a megabyte in small values, and another in one value.
func withPages(t *testing.T, test func(c *fixtures.Cluster)) {
	t.Helper()
	fixtures.WithCluster(t, 1, withMemory(containerBytes), func(c *fixtures.Cluster) {
		own := c.NewClient()
		expect.Success(c, expect.ErrOf(own.Put(c.Ctx, "large", megabyte[:500_000])))
		for batch := range 10 {
			var changes []client.Change
			for i := range 99 {
				changes = append(changes, client.Change{Key: fmt.Sprint("small/", batch, "/", i), Value: megabyte[:500]})
			}
			expect.Success(c, expect.ErrOf(own.Transact(c.Ctx, nil, changes...)))
		}
		test(c)
	})
}

func TestPagesThatWaitForTheirReadersAreLimitedUnlessTheyShareTheirValues(t *testing.T) {
	for name, way := range waysToList {
		t.Run(name, func(t *testing.T) {
			withPages(t, func(c *fixtures.Cluster) {
				for prefix, want := range map[string]map[string]int{"small/": {"OK": 103, protocol.Busy: 7}, "large": {"OK": 110}} {
					connection := c.Dial(1)
					repair := c.Network.Impair(memhosts.Host(1), memcluster.ClientHost, memnet.Impairment{Delay: time.Second})
					outcomes := startBurst(c, 110, func(ctx context.Context, _ []byte) string {
						return way(ctx, connection, &api.RangeRequest{Prefix: prefix})
					})
					time.Sleep(3 * time.Second)
					repair()
					if got := outcomes(); !maps.Equal(got, want) {
						c.Errorf("%s: got %v, want %v", prefix, got, want)
					}
				}
			})
		})
	}
}

func TestTheChargeOfAPageEndsWithItsCallOrItsConnection(t *testing.T) {
	for name, way := range waysToList {
		t.Run(name, func(t *testing.T) {
			withPages(t, func(c *fixtures.Cluster) {
				c.Network.Impair(memhosts.Host(1), memcluster.ClientHost, memnet.Impairment{Delay: time.Second})
				for _, isReset := range []bool{false, true} {
					connection := c.Dial(1)
					expect.Success(c, statusOver(c.Ctx, connection))
					ctx, cancel := context.WithCancel(c.Ctx)
					outcomes := startBurst(c, 10, func(context.Context, []byte) string {
						return way(ctx, connection, &api.RangeRequest{Prefix: "small/"})
					})
					time.Sleep(100 * time.Millisecond)
					before := memcluster.InUse(c.Services[1])["charged bytes"]
					if isReset {
						c.Network.Reset(memhosts.Host(1), memcluster.ClientHost)
					}
					cancel()
					outcomes()
					time.Sleep(5 * time.Second)
					if after := memcluster.InUse(c.Services[1])["charged bytes"]; before < 5e6 || after != 0 {
						c.Errorf("reset: %v: got %d bytes and then %d, want 5 MB and then 0", isReset, before, after)
					}
				}
			})
		})
	}
}

func TestAListOverHTTPGetsBusyAndAGoClientWaitsWhileThereIsNoRoomForItsPage(t *testing.T) {
	withPages(t, func(c *fixtures.Cluster) {
		b := fixtures.BudgetOf(c.Services[1])
		for b.Charge(100_000) {
		}
		fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{
			{"GET /v1/keys?prefix=small/", "", 503, protocol.Busy},
			{"GET /v1/list?prefix=small/", "", 503, protocol.Busy},
			{"GET /v1/keys?prefix=small/&limit=10", "", 200, "small/0/1"},
		})
		time.AfterFunc(3*time.Second, func() { b.Release(b.Used() / 100_000 * 100_000) })
		keys := 0
		for page, err := range c.NewClient().List(c.Ctx, client.Range{Prefix: "small/"}) {
			expect.Success(c, err)
			keys += len(page.Items)
		}
		if keys != 990 {
			c.Errorf("got %d keys, want 990", keys)
		}
	})
}
