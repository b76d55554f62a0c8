package forwarding_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
	"github.com/driftless-raft/driftless/service/internal/requests"
)

func TestARequestRightAfterABootstrapWaitsForTheFirstElection(t *testing.T) {
	t.Parallel()
	fixtures.WithServices(t, 1, nil, func(c *fixtures.Cluster) {
		c.Start()
		s := c.Services[1]
		time.Sleep(2 * requests.LeaderSilenceMax)
		if _, err := s.Cluster().Bootstrap(c.Ctx,
			&api.BootstrapRequest{Cluster: 1, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}}); err != nil {
			c.Fatal(err)
		}
		if status, body := fixtures.ServeHTTP(c.T, s, http.MethodPut, "/v1/keys/key", ""); status != http.StatusOK {
			c.Errorf("%d %s", status, body)
		}
	})
}

// A retryCase says how this server and the leader answer each attempt, and how the request ends.
type retryCase struct {
	local, remote error
	want          string
	took          time.Duration
}

// expectRetries serves requests with a timeout of 7.01 seconds at server 1, each as if it had just been started.
func expectRetries(c *fixtures.Cluster, cases []retryCase) {
	c.Helper()
	for _, r := range cases {
		g, begun, attempts := fixtures.ForwarderOf(c.Services[1]), time.Now(), 0
		g.Begun = func() time.Time { return begun }
		ctx, cancel := context.WithTimeout(c.Ctx, 7010*time.Millisecond)
		var forwarded context.Context
		_, err := forwarding.Serve(ctx, g, &api.PutRequest{}, func(context.Context, *api.PutRequest) (int, error) {
			if attempts++; attempts > 1000 {
				c.Fatalf("%v is retried without a pause", r.local)
			}
			return 0, r.local
		}, func(_ forwarding.Member, ctx context.Context, _ *api.PutRequest, _ ...grpc.CallOption) (int, error) {
			forwarded = ctx
			return 0, r.remote
		})
		if got := expect.ReasonAndText(err); !strings.HasPrefix(got, r.want) || (err == nil) != (r.want == "") || time.Since(begun) != r.took {
			c.Errorf("%v, %v: got %q after %v, want %q after %v", r.local, r.remote, got, time.Since(begun), r.want, r.took)
		}
		if forwarded != nil && forwarded.Err() == nil {
			c.Error("the forwarded request has not ended")
		}
		cancel()
	}
}

func TestTheGatewayRetriesOnlyWhileThatMayHelp(t *testing.T) {
	const timeout = 7010 * time.Millisecond
	fixtures.WithServices(t, 1, nil, func(c *fixtures.Cluster) {
		c.Start()
		redirect := func(reason, address string) error { return apierror.New(reason, "", protocol.LeaderAddress, address) }
		toLeader := redirect(protocol.NotLeader, memhosts.Address(1))
		expectRetries(c, []retryCase{
			{nil, nil, "", 0},
			{apierror.New(protocol.BadKey, ""), nil, "BAD_KEY", 0},
			{apierror.New(protocol.Stopped, ""), nil, "STOPPED", 0},
			{apierror.New(protocol.Restoring, ""), nil, "RESTORING", 0},
			{apierror.New(protocol.LogFull, ""), nil, "LOG_FULL", time.Second},
			{apierror.New(protocol.NoLeader, ""), nil, "NO_LEADER", requests.LeaderSilenceMax},
			{redirect(protocol.Busy, memhosts.Address(1)), nil, "BUSY", timeout},
			{redirect(protocol.NotLeader, ""), nil, "NOT_LEADER", timeout},
			{redirect(protocol.NotLeader, memhosts.Address(9)), nil, "NO_LEADER: no server can be reached", requests.LeaderSilenceMax},
			{toLeader, nil, "", 0},
			{toLeader, errors.New("reset"), "OUTCOME_UNKNOWN: the answer was lost: reset", 0},
			{toLeader, apierror.New(protocol.WrongCluster, ""), "NO_LEADER: the leader's client address is", requests.LeaderSilenceMax},
		})
		c.Bootstrap(memcluster.ID)
		expectRetries(c, []retryCase{{apierror.New(protocol.NoLeader, ""), nil, "NO_LEADER", timeout}}) // the majority has not failed
	})
}

func TestARequestOverHTTPFailsSoonWhenAMajorityIsDown(t *testing.T) {
	fixtures.WithLeader1(t, 3, func(c *fixtures.Cluster) {
		c.Kill(1)
		c.Kill(2)
		synctest.Wait()
		for _, method := range []string{"PUT", "GET", "PUT"} { // the first still waits for another leader
			begun := time.Now()
			fixtures.ExpectExchanges(c, 3, []fixtures.Exchange{{method + " /v1/keys/name", "Ada", 503, "NO_LEADER"}})
			if took := time.Since(begun); took > 8*time.Second {
				c.Errorf("%s takes %v of virtual time", method, took)
			}
		}
	})
}

// A read has no effect, so the follower repeats it under the next leader.
func TestAReadOverHTTPIsServedSoonAfterItsLeaderFallsSilent(t *testing.T) {
	for _, request := range []string{"GET /v1/keys/name", "GET /v1/keys"} {
		fixtures.WithLeader1(t, 3, func(c *fixtures.Cluster) {
			fixtures.ExpectExchanges(c, 2, []fixtures.Exchange{{"PUT /v1/keys/name", "Ada", 200, "revision"}})
			c.Isolate(1)
			begun := time.Now()
			fixtures.ExpectExchanges(c, 2, []fixtures.Exchange{{request, "", 200, "Ada"}})
			if took := time.Since(begun); took > 4*time.Second {
				c.Errorf("%s takes %v of virtual time", request, took)
			}
		})
	}
}
