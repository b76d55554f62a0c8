package port

import (
	"context"
	"iter"
	"net"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
)

// A caller that is frozen, or whose machine is gone, keeps its connection. If it waited for a lock, it would be given
// its turn or even the lock, and so would each of its neighbours, one after the other. So a waiter is passed over while
// it is silent. Silence proves nothing, because the waiter's network may be back in a moment: it ends no request and no
// connection.

// silentSecondsMax counts seconds one by one, since the server itself may have been paused.
const silentSecondsMax = 3

// A watchedCaller holds what is known of the silence of a request's caller. Silence belongs to the request, and not to one of
// its attempts: an attempt that watched for itself would take a dead caller for a living one during its first seconds.
type watchedCaller struct {
	mutex    sync.Mutex
	isSilent bool
	changed  chan struct{} // is closed and replaced with each change.
}

type silenceKey struct{}

// WatchCaller watches the caller of a request until stop is called, unless that caller is watched already. It returns the
// context for [Silence].
func WatchCaller(request context.Context) (_ context.Context, stop func()) {
	if request.Value(silenceKey{}) != nil {
		return request, func() {}
	}
	c := &watchedCaller{changed: make(chan struct{})}
	ctx, cancel := context.WithCancel(request)
	var watching sync.WaitGroup
	watching.Go(func() {
		for isSilent := range callerSilence(ctx) {
			c.set(isSilent)
		}
	})
	return context.WithValue(request, silenceKey{}, c), func() {
		cancel()
		watching.Wait()
	}
}

func (c *watchedCaller) set(isSilent bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if isSilent != c.isSilent {
		close(c.changed)
		c.isSilent, c.changed = isSilent, make(chan struct{})
	}
}

// Silence reports whether the caller of a request is silent, and returns a channel that is closed when that changes. A
// caller is never silent if it is not watched, or its request has not come through a [Mux].
func Silence(request context.Context) (isSilent bool, changed <-chan struct{}) {
	c, isWatched := request.Value(silenceKey{}).(*watchedCaller)
	if !isWatched {
		return false, nil
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.isSilent, c.changed
}

// callerSilence yields each second whether the caller of a request is silent, until the context ends.
func callerSilence(ctx context.Context) iter.Seq[bool] {
	return func(yield func(bool) bool) {
		if connection := connectionOf(ctx); connection != nil {
			for silent := range connection.pingWhileSilent(ctx) {
				if !yield(silent >= silentSecondsMax) {
					return
				}
			}
		} else if socket, is := ctx.Value(socketKey{}).(probedSocket); is {
			_ = socket.SetKeepAliveConfig(waiterProbes) // Some systems lack these settings.
			defer func() { _ = socket.SetKeepAliveConfig(usualProbes) }()
			for environment.Sleep(ctx, time.Second) {
				if !yield(unansweredProbes(socket) >= silentProbes) {
					return
				}
			}
		}
	}
}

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

// HTTP/1 has no pings, but the system of a living client answers the keepalive probes of TCP. A waiter gets them more
// often than usual, and so more of them, so that its connection outlasts as long an outage as any other.
var (
	waiterProbes = net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: 2 * time.Second, Count: 75}
	usualProbes  = net.KeepAliveConfig{Enable: true}
)

// silentProbes is how many probes a silent caller has not answered. The last of them may just have been sent.
const silentProbes = 2

// A probedSocket is a TCP connection.
type probedSocket interface {
	SetKeepAliveConfig(net.KeepAliveConfig) error
}

// unansweredProbes returns how many keepalive probes in a row a socket has sent without an answer.
func unansweredProbes(socket probedSocket) int {
	if simulated, is := socket.(interface{ UnansweredProbes() int }); is {
		return simulated.UnansweredProbes()
	}
	return tcpStateOf(socket).unansweredProbes
}

// A tcpState is what the system knows of a TCP connection. It is zero where the system does not tell.
type tcpState struct {
	unansweredProbes int
	isClosedByPeer   bool
}

type socketKey struct{}

// withSocket keeps the TCP connection that lies below a connection of the [Mux].
func withSocket(ctx context.Context, connection net.Conn) context.Context {
	return context.WithValue(ctx, socketKey{}, socketOf(connection))
}

// socketOf returns the TCP connection that lies below a connection of the [Mux], or nil.
func socketOf(connection net.Conn) probedSocket {
	for {
		switch c := connection.(type) {
		case probedSocket:
			return c
		case interface{ NetConn() net.Conn }:
			connection = c.NetConn()
		default:
			return nil
		}
	}
}
