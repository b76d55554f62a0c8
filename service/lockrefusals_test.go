package service

import (
	"cmp"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestNoLockIsGrantedThatWouldNeverExpire(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		locks := api.NewLocksClient(c.Dial(c.Leader()))
		for _, ttl := range []int64{0, -1} {
			_, err := locks.Acquire(c.Ctx, &api.AcquireRequest{Key: "job", TtlMs: ttl, WaitMs: new(uint64)})
			expectOutcome(c, err, protocol.BadRequest, "a lock needs a time to live")
		}
	})
}

func TestAKeyThatCannotBeWrittenHasNoQueue(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		queue, err := api.NewLocksClient(c.Dial(c.Leader())).Wait(c.Ctx)
		mustSucceed(c, err)
		expectOutcome(c, cmp.Or(queue.Send(&api.WaitRequest{}), errOf(queue.Recv())), protocol.BadKey, "")
	})
}

func TestAWaitWithoutALimitOrWithAHugeOneLastsUntilTheLockIsFree(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		locks := api.NewLocksClient(c.Dial(c.Leader()))
		time.Sleep(time.Second)
		mustSucceed(c, errOf(locks.Acquire(c.Ctx, &api.AcquireRequest{Key: "job", TtlMs: 1000})))
		for _, limit := range []*uint64{nil, new(^uint64(0))} {
			request := &api.AcquireRequest{Key: "job", TtlMs: 1000, WaitMs: limit}
			if got, err := locks.Acquire(c.Ctx, request); got.GetRevision() == 0 {
				c.Errorf("%v: got no token (%v), want one", request, err)
			}
		}
	})
}

func TestALockOverHTTPIgnoresNeitherASessionNorAnUnknownField(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		for _, r := range []struct{ path, body, want string }{
			{"/v1/lock?session=1&sequence=1", `{"key":"a","ttl":"1m"}`, "takes no session"},
			{"/v1/lock", `{"key":"b","ttl":"1m","patience":"1s"}`, "nothing was changed"},
		} {
			code, got := serveHTTP(c.T, c.Services[1], http.MethodPost, r.path, r.body)
			if code != http.StatusBadRequest || !strings.Contains(got, r.want) {
				c.Errorf("got %d %s, want 400 and %q", code, got, r.want)
			}
		}
	})
}

// More waiters would take the streams on which the holder's release is forwarded.
func TestWaitersOverHTTPAreRefusedOnlyBeyondTheirLimit(t *testing.T) {
	WithCluster(t, 1, nil, func(c *VirtualCluster) {
		s := c.Services[c.Leader()]
		s.gateway.lockWaiters.Store(httpLockWaitersMax)
		for _, want := range []string{protocol.Busy, `200 {"revision"`} {
			if got := postLock(c.Ctx, s, `{"key":"job","ttl":"1s"}`); !strings.Contains(got, want) {
				c.Errorf("got %s, want %s", got, want)
			}
			s.gateway.lockWaiters.Add(-1)
		}
	})
}
