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

var (
	errSilentWaiter = apierror.New(protocol.Busy,
		"the waiter's connection was silent for seconds, so others went first: wait for the lock again")
	errWithdrawn = apierror.New(protocol.OutcomeUnknown,
		"the waiter's connection was silent for seconds, and it has not got the lock since: wait for the lock again")
)

// A Waiter forwards one request for a lock, to one leader after another. The zero value is ready to use. A Waiter is
// not safe for concurrent use.
//
// The leader passes over a waiter whose connection is silent, so that a dead client does not get the lock. But for a
// forwarded request, the leader sees only the connection of the forwarding server. So the forwarding server withdraws
// the request from the leader's queue while its caller is silent. A caller that comes back joins the end of the queue.
type Waiter struct{ wasWithdrawn bool }

// Acquire waits for the lock at the leader, for as long as the request allows. A response with revision 0 means that
// the lock was not acquired, and the caller must then pass its error through [Waiter.Failure]. The context must come
// from [port.WatchCaller].
//
// The member is the first parameter so that Acquire has the form of a method expression of [Member], which [Serve]
// takes.
func (w *Waiter) Acquire(
	leader Member, ctx context.Context, request *api.AcquireRequest, _ ...grpc.CallOption, //nolint:revive // as a method of Member
) (*api.AcquireResponse, error) {
	begun, waitMs := time.Now(), uint64(math.MaxInt64/time.Millisecond)
	if request.WaitMs != nil {
		waitMs = min(waitMs, request.GetWaitMs())
	}
	late := time.After(time.Duration(waitMs) * time.Millisecond)
	for {
		isSilent, changed := port.Silence(ctx)
		if !isSilent {
			earlierMs, rest := uint64(time.Since(begun).Milliseconds()), proto.CloneOf(request)
			rest.WaitMs = new(waitMs - min(waitMs, earlierMs))
			response, isWithdrawn, err := leader.acquireUntil(ctx, changed, rest)
			if response.GetRevision() != 0 {
				response.WaitedMs += earlierMs
				return response, nil
			}
			if !isWithdrawn {
				return response, err
			}
			w.wasWithdrawn = true
			continue
		}
		select {
		case <-changed:
		case <-late:
			return &api.AcquireResponse{}, nil
		case <-ctx.Done(): // The leader has changed, or the request has ended.
			return nil, errSilentWaiter
		}
	}
}

// Failure returns the error of a request that has ended without the lock. The outcome of a request that was ever
// withdrawn is unknown, because the leader may have granted the lock at the last moment.
func (w *Waiter) Failure(err error) error {
	if w.wasWithdrawn {
		return errWithdrawn
	}
	return err
}

// acquireUntil sends a request for a lock, and cancels the request if the channel withdraw is closed first. The
// response may grant the lock even if the request was withdrawn.
func (m Member) acquireUntil(
	ctx context.Context, withdraw <-chan struct{}, request *api.AcquireRequest,
) (_ *api.AcquireResponse, isWithdrawn bool, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	withdrawn := make(chan bool)
	go func() {
		select {
		case <-withdraw:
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
