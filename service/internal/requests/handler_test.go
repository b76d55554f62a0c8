package requests_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/poll"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/storage/wal"
)

func TestCommandsBeyondTheLimitForPendingOnesAreRefused(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.ShortLog, func(c *fixtures.Cluster) {
		k := fixtures.RequestsOf(c.Services[1])
		k.PendingBytes().Store(k.BudgetBytes())
		defer k.PendingBytes().Store(0)
		_, err := k.Put(c.Ctx, &api.PutRequest{Key: "key"})
		if why, _ := errorinfo.Reason(err); why != protocol.Busy || k.PendingBytes().Load() != k.BudgetBytes() {
			c.Errorf("%v, and %d bytes wait", err, k.PendingBytes().Load())
		}
	})
}

func TestARequestWaitsWhile4096OthersAreAtTheServer(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		k := fixtures.RequestsOf(c.Services[1])
		for range requests.RequestsMax {
			k.TakePlace(c.Ctx)
		}
		for _, request := range []func(context.Context) error{
			func(ctx context.Context) error { return expect.ErrOf(k.Put(ctx, &api.PutRequest{Key: "a"})) },
			func(ctx context.Context) error { return expect.ErrOf(k.Get(ctx, &api.GetRequest{Key: "a"})) },
		} {
			ctx, cancel := context.WithTimeout(c.Ctx, time.Second)
			if got := expect.ReasonAndText(request(ctx)); !strings.HasPrefix(got, protocol.TimedOut) || atServer(k) != requests.RequestsMax {
				c.Errorf("got %q, and %d are at the server", got, atServer(k))
			}
			cancel()
		}
		for atServer(k) > 0 {
			k.FreePlace()
		}
	})
}

func TestAServerThatAwaitsVotersServesReadsOnceItHasACluster(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		k := fixtures.RequestsOf(c.Services[1])
		k.SetAwaitsVoters(true)
		fixtures.ExpectExchanges(c, 1, []fixtures.Exchange{{"GET /v1/keys", "", 200, ""}})
	})
}

func TestAFollowerServesAReadByLeaseAsALinearizableOne(t *testing.T) {
	fixtures.WithCluster(t, 2, nil, func(c *fixtures.Cluster) {
		id := c.Follower()
		k := fixtures.RequestsOf(c.Services[id])
		if _, err := k.Get(c.Ctx, &api.GetRequest{Key: "a", Freshness: api.Freshness_LEASE}); err != nil {
			c.Error(err)
		}
		c.Isolate(id)
		if _, err := k.Get(c.Ctx, &api.GetRequest{Key: "a"}); !strings.HasPrefix(expect.ReasonAndText(err), protocol.LeaderChanged) {
			c.Errorf("a linearizable read that loses its leader gets %s", expect.ReasonAndText(err))
		}
	})
}

func TestALeaderThatAllowsLeasesServesAReadByLease(t *testing.T) {
	t.Parallel()
	network := memnet.New()
	config := service.Config{Listener: network.Listen(memhosts.Address(1)), Server: server.Config{
		Directory: t.TempDir(), Listener: network.Listen(memhosts.PeerAddress(1)), Plaintext: true,
		Storage:      wal.Options{SegmentBytes: 2 << 20, Entries: 1 << 14},
		JournalBytes: -1, ElectionTimeout: 20 * time.Millisecond, LeaseReads: true, TrustVMClock: true,
	}}
	env := environment.Environment{Dialer: network.Dialer(memhosts.Host(1)), Clock: environment.NewVirtualClock()}
	environment.Set(&config.Server, env)
	s, err := service.New(&config)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close(context.Background())
	if _, err := s.Cluster().Bootstrap(t.Context(),
		&api.BootstrapRequest{Cluster: 1, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for served := 0; served < 3; { // the first may come before the lease
		if _, err := fixtures.RequestsOf(s).Get(ctx, &api.GetRequest{Key: "a", Freshness: api.Freshness_LEASE}); err == nil {
			served++
		} else if poll.Pause(ctx, time.Millisecond) != nil {
			t.Fatal(err)
		}
	}
}

func atServer(h *requests.Handler) int64 {
	_, unary := h.InUse()
	return unary
}
