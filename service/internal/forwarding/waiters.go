package forwarding

import (
	"context"
	"math"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/port"
)

// The leader passes over a waiter for a lock while that waiter is silent. But of a forwarded wait, the leader hears only
// the forwarding server. So the forwarding server takes the wait out of the leader's queue while its caller is silent.

var (
	errSilentWaiter = apierror.New(protocol.Busy,
		"the waiter's connection was silent for seconds, so others went first: wait for the lock again")
	errWithdrawn = apierror.New(protocol.OutcomeUnknown,
		"the waiter's connection was silent for seconds, and it has not got the lock since: wait for the lock again")
)

// AcquireForCaller is Acquire on behalf of the caller of a request. A caller that was silent joins the end of the queue
// when it is back.
func (m Member) AcquireForCaller(
	ctx context.Context, request *api.AcquireRequest, _ ...grpc.CallOption,
) (*api.AcquireResponse, error) {
	silences, stop := port.WatchCaller(ctx)
	defer stop()
	begun, waitMs := time.Now(), uint64(math.MaxInt64/time.Millisecond)
	if request.WaitMs != nil {
		waitMs = min(waitMs, request.GetWaitMs())
	}
	late := time.After(time.Duration(waitMs) * time.Millisecond)
	for earlierMs, wasWithdrawn := uint64(0), false; ; wasWithdrawn = true {
		response, isWithdrawn, err := m.acquireUntil(ctx, silences, request)
		switch {
		case response.GetRevision() != 0:
			response.WaitedMs += earlierMs
			return response, nil
		case !isWithdrawn && wasWithdrawn: // The leader may have granted the withdrawn request at the last moment.
			return nil, errWithdrawn
		case !isWithdrawn:
			return response, err
		}
		select {
		case <-silences:
		case <-late:
			return nil, errWithdrawn
		case <-ctx.Done():
			return nil, errWithdrawn
		}
		earlierMs = uint64(time.Since(begun).Milliseconds())
		request = proto.CloneOf(request)
		request.WaitMs = new(waitMs - min(waitMs, earlierMs))
	}
}

// acquireUntil sends a request, and withdraws it if its caller falls silent.
func (m Member) acquireUntil(
	ctx context.Context, silences <-chan bool, request *api.AcquireRequest,
) (_ *api.AcquireResponse, isWithdrawn bool, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	withdrawn := make(chan bool)
	go func() {
		select {
		case <-silences:
			cancel()
			withdrawn <- true
		case <-ctx.Done():
			withdrawn <- false
		}
	}()
	response, err := m.Acquire(ctx, request)
	cancel()
	return response, <-withdrawn, err
}
