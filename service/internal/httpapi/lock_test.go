package httpapi_test

import (
	"cmp"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/httpapi"
)

func TestNoLockIsGrantedThatWouldNeverExpire(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		locks := api.NewLocksClient(c.Dial(c.Leader()))
		for _, ttl := range []int64{0, -1} {
			_, err := locks.Acquire(c.Ctx, &api.AcquireRequest{Key: "job", TtlMs: ttl, WaitMs: new(uint64)})
			expect.Outcome(c, err, protocol.BadRequest, "a lock needs a time to live")
		}
	})
}

func TestAKeyThatCannotBeWrittenHasNoQueue(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		queue, err := api.NewLocksClient(c.Dial(c.Leader())).Wait(c.Ctx)
		expect.Success(c, err)
		expect.Outcome(c, cmp.Or(queue.Send(&api.WaitRequest{}), expect.ErrOf(queue.Recv())), protocol.BadKey, "")
	})
}

func TestAWaitWithoutALimitOrWithAHugeOneLastsUntilTheLockIsFree(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		locks := api.NewLocksClient(c.Dial(c.Leader()))
		time.Sleep(time.Second)
		expect.Success(c, expect.ErrOf(locks.Acquire(c.Ctx, &api.AcquireRequest{Key: "job", TtlMs: 1000})))
		for _, limit := range []*uint64{nil, new(^uint64(0))} {
			request := &api.AcquireRequest{Key: "job", TtlMs: 1000, WaitMs: limit}
			if got, err := locks.Acquire(c.Ctx, request); got.GetRevision() == 0 {
				c.Errorf("%v: got no token (%v), want one", request, err)
			}
		}
	})
}

func TestALockOverHTTPIgnoresNeitherASessionNorAnUnknownField(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		for _, r := range []struct{ path, body, want string }{
			{"/v1/lock?session=1&sequence=1", `{"key":"a","ttl":"1m"}`, "can take a lock in a session"},
			{"/v1/lock", `{"key":"b","ttl":"1m","patience":"1s"}`, "nothing was changed"},
		} {
			code, got := fixtures.ServeHTTP(c.T, c.Services[1], http.MethodPost, r.path, r.body)
			if code != http.StatusBadRequest || !strings.Contains(got, r.want) {
				c.Errorf("got %d %s, want 400 and %q", code, got, r.want)
			}
		}
	})
}

// More waiters would take the streams on which the holder's release is forwarded.
func TestWaitersOverHTTPAreRefusedOnlyBeyondTheirLimit(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		s := c.Services[c.Leader()]
		fixtures.GatewayOf(s).LockWaiters().Store(httpapi.LockWaitersMax)
		for _, want := range []string{protocol.Busy, `200 {"revision"`} {
			if got := fixtures.PostLock(c.Ctx, s, `{"key":"job","ttl":"1s"}`); !strings.Contains(got, want) {
				c.Errorf("got %s, want %s", got, want)
			}
			fixtures.GatewayOf(s).LockWaiters().Add(-1)
		}
	})
}
