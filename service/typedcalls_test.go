package service_test

import (
	"errors"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/typed"
)

type sum struct{ Total int }

func (s *sum) Apply(more int) (int, error) {
	if more < 0 {
		return 0, errors.New("negative")
	}
	s.Total += more
	return s.Total, nil
}

func (s *sum) Query(factor int) (int, error) { return factor * s.Total, nil }

func TestTypedCallsTakeTheServiceOfAFollowerAndWaitForAnElection(t *testing.T) {
	withSum := func(_ raft.ID, c *service.Config) { c.Machine = typed.New(&sum{}) }
	fixtures.WithCluster(t, 3, withSum, func(c *fixtures.Cluster) {
		leader, follower := c.Leader(), c.Follower()
		own := c.Services[follower]
		if got, err := typed.Apply[int](c.Ctx, own, 7); got != 7 || err != nil {
			c.Errorf("got %d and %v, want 7", got, err)
		}
		if _, err := typed.Apply[int](c.Ctx, own, -1); !errors.Is(err, typed.RejectionError("negative")) {
			c.Errorf("got %v, want the rejection", err)
		}
		c.Kill(leader)
		for _, freshness := range []client.Freshness{client.Linearizable, client.Lease, client.Stale(time.Second)} {
			if got, err := typed.Query[int](c.Ctx, own, 2, freshness); got != 14 || err != nil {
				c.Errorf("%v: got %d and %v, want 14", freshness, got, err)
			}
		}
		c.Kill(1 + 2 + 3 - leader - follower)
		if got, err := typed.Query[int](c.Ctx, own, 1, client.Stale(0)); got != 7 || err != nil {
			c.Errorf("without a quorum: got %d and %v, want 7", got, err)
		}
		c.Kill(follower)
		if _, err := typed.Query[int](c.Ctx, own, 1, client.Linearizable); !errors.Is(err, server.ErrClosed) {
			c.Errorf("got %v, want %v", err, server.ErrClosed)
		}
	})
}

func TestAKeyThatIsPutWithATTLExpiresAndATTLOfZeroIsRefused(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		own := c.NewClient()
		_, err := own.PutWithTTL(c.Ctx, "none", nil, 0)
		if failure, is := errors.AsType[*client.Error](err); !is || failure.Reason != client.ReasonBadRequest {
			c.Errorf("got %v, want %s", err, client.ReasonBadRequest)
		}
		expect.Success(c, expect.ErrOf(own.PutWithTTL(c.Ctx, "expires", nil, 5*time.Second)))
		expect.Success(c, expect.ErrOf(own.PutWithTTL(c.Ctx, "stays", nil, 5*time.Second)))
		if got, err := own.PutWithTTL(c.Ctx, "stays", nil, client.Forever); got != 3 || err != nil {
			c.Errorf("got revision %d and %v, want 3", got, err)
		}
		time.Sleep(7 * time.Second)
		if page, err := own.Range(c.Ctx, client.Range{}); len(page.Items) != 1 || page.Items[0].Key != "stays" || err != nil {
			c.Errorf("got %v and %v, want only the key that stays", page.Items, err)
		}
	})
}
