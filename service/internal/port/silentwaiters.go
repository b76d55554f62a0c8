package port

import (
	"context"
	"errors"
	"iter"
	"net"
	"net/http"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// A waiter that is frozen, or whose machine is gone, keeps its connection. It would be given its turn or even the lock,
// and so would each of its neighbours, one after the other. So a wait ends when its connection falls silent. The
// connection itself stays, with all its other calls.

const (
	// pingInterval is after how much silence the server sends a ping of HTTP/2, which every living client answers.
	pingInterval = 2 * time.Second
	// pingTimeout is after how much more the connection is closed.
	pingTimeout = 78 * time.Second
	// silentSecondsMax counts seconds one by one, since the server itself may have been paused.
	silentSecondsMax = 3
)

var errSilentWaiter = apierror.New(protocol.Busy,
	"the waiter's connection was silent for seconds, so others went first: wait for the lock again")

// silentSeconds yields each second for how many in a row nothing has arrived, until the context ends.
func (c *pacedConnection) silentSeconds(ctx context.Context) iter.Seq[int] {
	return func(yield func(int) bool) {
		for silent, reads := 0, c.reads.Load(); environment.Sleep(ctx, time.Second); {
			silent++
			if now := c.reads.Load(); now != reads {
				silent, reads = 0, now
			}
			if !yield(silent) {
				return
			}
		}
	}
}

// whileCallerAnswers calls a handler with a context that ends if the connection of its call falls silent.
func whileCallerAnswers(ctx context.Context, handle func(context.Context) error) error {
	connection := connectionOf(ctx)
	if connection == nil {
		return handle(ctx)
	}
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	go func() { // It ends with the handler.
		for silent := range connection.silentSeconds(ctx) {
			if silent == silentSecondsMax {
				end(errSilentWaiter)
			}
		}
	}()
	err := handle(ctx)
	reason, _ := errorinfo.Reason(err)
	if errors.Is(context.Cause(ctx), errSilentWaiter) && reason == protocol.Cancelled {
		return errSilentWaiter
	}
	return err
}

// UnaryWaiters is a [grpc.UnaryServerInterceptor] that ends the wait for a lock when its caller falls silent.
func UnaryWaiters(
	ctx context.Context, request any, call *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
) (answer any, err error) {
	if call.FullMethod != api.Locks_Acquire_FullMethodName {
		return handle(ctx, request)
	}
	err = whileCallerAnswers(ctx, func(ctx context.Context) (err error) {
		answer, err = handle(ctx, request)
		if reason, _ := errorinfo.Reason(err); reason == "" && status.Code(err) == codes.Canceled {
			return apierror.New(protocol.OutcomeUnknown, "the wait for the lock was broken off on its way to the leader")
		}
		return err
	})
	return answer, err
}

// StreamWaiters is [UnaryWaiters] for streams.
func StreamWaiters(service any, stream grpc.ServerStream, call *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	if call.FullMethod != api.Locks_Wait_FullMethodName {
		return handle(service, stream)
	}
	return whileCallerAnswers(stream.Context(), func(ctx context.Context) error {
		return handle(service, streamWithContext{stream, ctx})
	})
}

type streamWithContext struct {
	grpc.ServerStream
	ctx context.Context //nolint:containedctx // It replaces the stream's.
}

// Context implements [grpc.ServerStream].
func (s streamWithContext) Context() context.Context { return s.ctx }

// HTTP/1 has no pings, but the system of a living client answers the probes of TCP.
var (
	waiterProbes = net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: silentSecondsMax}
	usualProbes  = net.KeepAliveConfig{Enable: true}
)

// A probedConnection is a TCP connection.
type probedConnection interface {
	SetKeepAliveConfig(net.KeepAliveConfig) error
}

// ProbeWaiter has the system close the connection of a request if the client's machine is gone, until stop is called.
func ProbeWaiter(r *http.Request) (stop func()) {
	connection, is := r.Context().Value(probedKey{}).(probedConnection)
	if !is {
		return func() {}
	}
	_ = connection.SetKeepAliveConfig(waiterProbes) // Some systems lack these settings.
	return func() { _ = connection.SetKeepAliveConfig(usualProbes) }
}

type probedKey struct{}

// withProbes keeps the connection of TCP that lies below a connection of the [Mux].
func withProbes(ctx context.Context, connection net.Conn) context.Context {
	for {
		switch c := connection.(type) {
		case probedConnection:
			return context.WithValue(ctx, probedKey{}, c)
		case interface{ NetConn() net.Conn }:
			connection = c.NetConn()
		default:
			return ctx
		}
	}
}
