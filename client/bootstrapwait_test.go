package client

import (
	"context"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// requestsOfEachKind take the different paths through the client.
var requestsOfEachKind = map[string]func(context.Context, *Client) error{
	"a put":        func(ctx context.Context, c *Client) error { return errOf(c.Put(ctx, "key", nil)) },
	"a read":       func(ctx context.Context, c *Client) error { return errOf(c.Range(ctx, Range{})) },
	"a stale read": func(ctx context.Context, c *Client) error { return errOf(c.Range(ctx, Range{Freshness: Stale(0)})) },
}

// startEmpty starts a server that belongs to no cluster for a time.
func startEmpty(f *fakeCluster, address string, duration time.Duration) {
	until, s := time.Now().Add(duration), f.start(address)
	s.cluster = 0
	s.script = func(*api.Question) error {
		if time.Now().Before(until) {
			return serverError(protocol.NoCluster, 0)
		}
		return nil
	}
}

func TestARequestWaitsForTheBootstrap(t *testing.T) {
	for name, request := range requestsOfEachKind {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			startEmpty(f, "a", 3*time.Second)
			if err := request(f.withTimeout(30*time.Second), f.client("a")); err != nil {
				t.Errorf("got %v, want success", err)
			}
		})
	}
}

func TestWithoutABootstrapARequestEndsWithTheServersRefusal(t *testing.T) {
	for name, request := range requestsOfEachKind {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			startEmpty(f, "a", time.Hour)
			expectFailure(t, request(f.withTimeout(time.Second), f.client("a")), protocol.NoCluster, "no_cluster")
			expectFailure(t, request(context.WithoutCancel(f.ctx), f.client("a")), protocol.NoCluster, "no_cluster")
		})
	}
}
