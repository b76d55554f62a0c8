package service

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/keyrestore"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/storage/wal"
)

func TestCommandsBeyondTheLimitForPendingOnesAreRefused(t *testing.T) {
	k := unreplicatedStore(1)
	k.clusterID.Store(1)
	k.pendingBytes.Store(pendingBytesMax)
	_, err := k.Put(t.Context(), &api.PutRequest{Key: "key"})
	if why, _ := errorinfo.Reason(err); why != protocol.Busy || k.pendingBytes.Load() != pendingBytesMax {
		t.Errorf("%v, and %d bytes wait", err, k.pendingBytes.Load())
	}
}

func TestARequestWaitsWhile4096OthersAreAtTheServer(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		k := c.Services[1].cluster.host
		for range requestsMax {
			k.acquire(c.Ctx)
		}
		for _, request := range []func(context.Context) error{
			func(ctx context.Context) error { return errOf(k.Put(ctx, &api.PutRequest{Key: "a"})) },
			func(ctx context.Context) error { return errOf(k.Get(ctx, &api.GetRequest{Key: "a"})) },
		} {
			ctx, cancel := context.WithTimeout(c.Ctx, time.Second)
			if got := reasonAndText(request(ctx)); !strings.HasPrefix(got, protocol.TimedOut) || len(k.inProgress) != requestsMax {
				c.Errorf("got %q, and %d are at the server", got, len(k.inProgress))
			}
			cancel()
		}
		for len(k.inProgress) > 0 {
			k.release()
		}
	})
}

func TestAServerThatAwaitsVotersServesReadsOnceItHasACluster(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		k := c.Services[1].cluster.host
		k.clusterID.Store(0) // as before the first request
		k.awaitsVoters.Store(true)
		expectExchanges(c, 1, []httpExchange{{"GET /v1/keys", "", 200, ""}})
	})
}

func TestOnlyALeaderCanTellThatARestoreHasNotEnded(t *testing.T) {
	WithCluster(t, 2, nil, func(c *VirtualCluster) {
		id := c.Leader()
		k := c.Services[id].cluster.host
		mustSucceed(c, k.gate.Expect(&keyrestore.Record{Cluster: memcluster.ID, Items: 9}))
		if _, err := k.createItem(c.Ctx, &kv.Item{Key: "a"}, 0); err != nil {
			c.Error(err)
		}
		expectExchanges(c, id, []httpExchange{{"GET /v1/keys/a", "", 503, "RESTORING|has 1 of 9 keys"}})
		isolateUntilLeaderless(c, id)
		expectExchanges(c, id, []httpExchange{{"PUT /v1/keys/a", "", 503, "NO_LEADER"}})
	})
}

func TestAFollowerServesAReadByLeaseAsALinearizableOne(t *testing.T) {
	WithCluster(t, 2, nil, func(c *VirtualCluster) {
		id := c.Follower()
		k := c.Services[id].cluster.host
		if _, err := k.Get(c.Ctx, &api.GetRequest{Key: "a", Freshness: api.Freshness_LEASE}); err != nil {
			c.Error(err)
		}
		c.Isolate(id)
		if _, err := k.Get(c.Ctx, &api.GetRequest{Key: "a"}); !strings.HasPrefix(reasonAndText(err), protocol.LeaderChanged) {
			c.Errorf("a linearizable read that loses its leader gets %s", reasonAndText(err))
		}
	})
}

func TestALeaderThatAllowsLeasesServesAReadByLease(t *testing.T) {
	t.Parallel()
	network := memnet.New()
	config := Config{Listener: network.Listen(memhosts.Address(1)), Server: server.Config{
		Directory: t.TempDir(), Listener: network.Listen(memhosts.PeerAddress(1)), Storage: wal.Options{SegmentBytes: 2 << 20, Entries: 1 << 14},
		JournalBytes: -1, ElectionTimeout: 20 * time.Millisecond, LeaseReads: true, TrustVMClock: true,
	}}
	env := environment.Environment{Dialer: network.Dialer(memhosts.Host(1)), Clock: environment.NewVirtualClock()}
	environment.Set(&config.Server, env)
	s, err := New(&config)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close(context.Background())
	if _, err := s.cluster.Bootstrap(t.Context(), &api.BootstrapRequest{Cluster: 1, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for served := 0; served < 3; { // the first may come before the lease
		if _, err := s.cluster.host.Get(ctx, &api.GetRequest{Key: "a", Freshness: api.Freshness_LEASE}); err == nil {
			served++
		} else if pause(ctx, time.Millisecond) != nil {
			t.Fatal(err)
		}
	}
}
