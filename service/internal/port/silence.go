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

// WatchCaller reports true when the caller of a request has fallen silent, and false when it is back, until stop is
// called. It reports nothing for a request that has not come through a [Mux].
func WatchCaller(ctx context.Context) (silences <-chan bool, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	changes := make(chan bool)
	var watching sync.WaitGroup
	watching.Go(func() {
		wasSilent := false
		for isSilent := range callerSilence(ctx) {
			if isSilent == wasSilent {
				continue
			}
			select {
			case changes <- isSilent:
			case <-ctx.Done():
			}
			wasSilent = isSilent
		}
	})
	return changes, func() {
		cancel()
		watching.Wait()
	}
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
