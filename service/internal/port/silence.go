package port

import (
	"context"
	"iter"
	"net"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
)

// Silent callers
//
// A caller that is frozen, or whose computer has failed, leaves its connection open. If that caller were waiting for a
// lock, it would be given its turn or even the lock, and so would each other dead waiter, one after another. So a
// waiter is passed over while it is silent. Silence is detected by protocol:
//
//   - A gRPC caller is silent once nothing has arrived for [silentSecondsMax] seconds, although it was pinged (pings.go).
//   - An HTTP/1 caller is silent once [silentProbes] TCP keepalive probes are unanswered. This works only on Linux, and
//     does not detect a frozen process, whose operating system still answers.
//
// Silence proves nothing, because the waiter's network may be back in a moment. So this file only reports silence, and
// ends no request and no connection.

// silentSecondsMax is the number of seconds without incoming data after which a gRPC connection counts as silent. The
// seconds are counted one by one, not read from the clock, because the server itself may have been paused.
const silentSecondsMax = 3

// A watchedCaller records whether the caller of a request is silent. It belongs to the whole request, and not to one
// attempt, because each new attempt would otherwise take a dead caller for a living caller during its first seconds.
type watchedCaller struct {
	mutex    sync.Mutex
	isSilent bool
	// changed is closed and replaced whenever isSilent changes.
	changed chan struct{}
}

type silenceKey struct{}

// WatchCaller starts to watch whether the caller of a request is silent, and returns the context to pass to [Silence].
// The stop function must be called to end the watching. If the caller is already being watched, WatchCaller returns the
// same context, and stop does nothing.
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
// caller never counts as silent if the context does not come from [WatchCaller], or if the request has not come through
// a [Mux].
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
			// The error is ignored, because some operating systems lack these settings.
			_ = socket.SetKeepAliveConfig(waiterProbes)
			defer func() { _ = socket.SetKeepAliveConfig(usualProbes) }()
			for environment.Sleep(ctx, time.Second) {
				if !yield(unansweredProbes(socket) >= silentProbes) {
					return
				}
			}
		}
	}
}

// silentSeconds yields, once a second, the number of consecutive seconds in which nothing has arrived. It stops when
// the context ends.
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

// HTTP/1 has no pings, but the operating system of a living client answers TCP keepalive probes. A waiter is probed
// more often than usual. It may also miss more probes, so that its connection survives as long an outage as any other
// connection.
var (
	waiterProbes = net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: 2 * time.Second, Count: 75}
	usualProbes  = net.KeepAliveConfig{Enable: true}
)

// silentProbes is the number of unanswered probes at which an HTTP/1 caller counts as silent. One is not enough,
// because the last probe may only just have been sent.
const silentProbes = 2

// A probedSocket is a TCP connection, real or simulated, whose keepalive probes can be configured.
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

// A tcpState is what the operating system knows about a TCP connection. It is zero on systems that do not tell.
type tcpState struct {
	unansweredProbes int
	isClosedByPeer   bool
}

type socketKey struct{}

// withSocket returns a context that holds the TCP connection below a connection of the [Mux].
func withSocket(ctx context.Context, connection net.Conn) context.Context {
	return context.WithValue(ctx, socketKey{}, socketOf(connection))
}

// socketOf returns the TCP connection that lies below a connection of the [Mux], or nil.
func socketOf(connection net.Conn) probedSocket { return layerOf[probedSocket](connection) }

// layerOf returns the topmost layer of a connection that has a given type, or the zero value.
func layerOf[Layer any](connection net.Conn) (none Layer) {
	for {
		switch c := connection.(type) {
		case Layer:
			return c
		case interface{ NetConn() net.Conn }:
			connection = c.NetConn()
		default:
			return none
		}
	}
}
