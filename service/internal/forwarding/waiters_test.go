package forwarding_test

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/service/internal/forwarding"
	"github.com/driftless-raft/driftless/service/internal/port"
)

// A silentSocket answers no keepalive probes until some time.
type silentSocket struct {
	net.Conn
	until time.Time
}

func (silentSocket) SetKeepAliveConfig(net.KeepAliveConfig) error { return nil }

func (s silentSocket) UnansweredProbes() int {
	if time.Now().Before(s.until) {
		return 10
	}
	return 0
}

// A lateGranter lets the first request wait, and grants the next. It notes how long each was willing to wait.
type lateGranter struct {
	api.LocksClient
	waitsMs []uint64
}

func (l *lateGranter) Acquire(
	ctx context.Context, request *api.AcquireRequest, _ ...grpc.CallOption,
) (*api.AcquireResponse, error) {
	if l.waitsMs = append(l.waitsMs, request.GetWaitMs()); len(l.waitsMs) > 1 {
		return &api.AcquireResponse{Revision: 1}, nil
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestAWaiterThatIsBackFromASilenceWaitsForTheRestOfItsTime(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		socket, leader := silentSocket{until: time.Now().Add(2500 * time.Millisecond)}, new(lateGranter)
		ctx := port.NewHTTPServer(nil, slog.New(slog.DiscardHandler)).ConnContext(t.Context(), socket)
		ctx, stop := port.WatchCaller(ctx)
		defer stop()
		request := &api.AcquireRequest{WaitMs: new(uint64(10_000))}
		_, err := new(forwarding.Waiter).Acquire(forwarding.Member{LocksClient: leader}, ctx, request)
		if want := []uint64{10_000, 7000}; err != nil || !slices.Equal(leader.waitsMs, want) {
			t.Errorf("got waits of %v ms and %v, want %v and a lock", leader.waitsMs, err, want)
		}
	})
}
