package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/kvjson"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/internal/units"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
	"github.com/driftless-raft/driftless/service/internal/port"
	"github.com/driftless-raft/driftless/service/internal/store"
)

// An acquiredLock is the response to POST /v1/lock. Its revision is the fencing token.
type acquiredLock struct {
	Revision uint64 `json:"revision"`
	WaitedMs uint64 `json:"waited_ms"`
}

// lockRequestOf parses the body of POST /v1/lock. It returns the request, and how long the request may wait, which is
// [store.EndlessWait] by default.
func lockRequestOf(w http.ResponseWriter, r *http.Request) (*api.AcquireRequest, time.Duration, error) {
	body := struct {
		Key   string `json:"key"`
		Value string `json:"value"`
		TTL   string `json:"ttl"`
		Wait  string `json:"wait"`
	}{Wait: store.EndlessWait.String()}
	if _, err := decodeBody(w, r, &body); err != nil {
		return nil, 0, err
	}
	ttlMs, err := kvjson.ParseTTL(body.TTL)
	if err != nil || ttlMs < 0 {
		return nil, 0, apierror.New(protocol.BadRequest,
			fmt.Sprintf("ttl is %q, but must be a second to a year, such as 10s", body.TTL))
	}
	wait, err := units.ParseDuration(body.Wait)
	if err != nil || wait < 0 {
		return nil, 0, apierror.New(protocol.BadRequest, fmt.Sprintf("wait is %q, but must be a time such as 0s or 5m",
			body.Wait))
	}
	return &api.AcquireRequest{Key: body.Key, Value: []byte(body.Value), TtlMs: ttlMs}, min(wait, store.EndlessWait), nil
}

// lockWaitersMax is how many HTTP requests may wait for locks at one server. It leaves half of the streams on the
// connection to the leader for other forwarded requests, such as the release of a lock.
const lockWaitersMax = port.StreamsMax / 2

// lock serves POST /v1/lock. It waits for the lock at the leader, and goes on waiting at the next leader if the leader
// changes. It reports a wait that has run out as MISMATCH.
func (g *Gateway) lock(w http.ResponseWriter, r *http.Request) (any, error) {
	request, wait, err := lockRequestOf(w, r)
	if err != nil {
		return nil, err
	}
	defer g.lockWaiters.Add(-1)
	if g.lockWaiters.Add(1) > lockWaitersMax {
		g.causes.Note(recording.TooManyClients)
		return nil, apierror.New(protocol.Busy, fmt.Sprintf("%d requests wait for locks at this server", lockWaitersMax))
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait+gatewayTimeout)
	defer cancel()
	ctx, stop := port.WatchCaller(ctx)
	defer stop()
	begun, earlier := time.Now(), time.Duration(0)
	attempt := func(ctx context.Context, request *api.AcquireRequest) (*api.AcquireResponse, error) {
		earlier = time.Since(begun)
		// If this attempt is refused and forwarded, the leader also gets only the remaining time.
		request.WaitMs = new(uint64(max(0, wait-earlier).Milliseconds()))
		return g.store.Acquire(ctx, request)
	}
	var forwarded forwarding.Waiter
	done, err := forwarding.Serve(ctx, g.forwarder, request, attempt, forwarded.Acquire)
	if done.GetRevision() == 0 {
		notFree := apierror.New(protocol.Mismatch, fmt.Sprintf("the lock %q was not free within %v", request.GetKey(), wait))
		err = forwarded.Failure(cmp.Or(err, notFree))
	}
	return acquiredLock{done.GetRevision(), done.GetWaitedMs() + uint64(earlier.Milliseconds())}, err
}
