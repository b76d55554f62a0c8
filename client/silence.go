package client

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A server that is frozen, or has lost its power, keeps its connections open. A stream that only listens would not notice.
// So while there are any, one goroutine looks at the connection, and asks the server something if nothing has arrived.
// Any byte counts as an answer, so a slow link that is busy is not taken for a dead one.
const (
	silenceInterval = 250 * time.Millisecond
	// These count intervals and not time, since the client itself may have been paused.
	probeAfterIntervals = 3
	leaveAfterIntervals = 8
	// shunTime is for how long other servers are preferred then, unless this one is heard again.
	shunTime = 10 * time.Second
)

// A silenceWatch is that of one server. The server's mutex guards the listeners.
type silenceWatch struct {
	bytes     atomic.Uint64                    // that have arrived
	leftAfter atomic.Uint64                    // so many bytes
	leftAt    atomic.Pointer[time.Time]        // or nil
	listeners map[*context.CancelFunc]struct{} // nil while no goroutine looks
}

func (w *silenceWatch) isShunned() bool {
	at := w.leftAt.Load()
	return at != nil && time.Since(*at) < shunTime && w.bytes.Load() == w.leftAfter.Load()
}

// A watchedConnection tells a silenceWatch when bytes arrive.
type watchedConnection struct {
	net.Conn

	watch *silenceWatch
}

// Read implements [net.Conn].
func (c watchedConnection) Read(into []byte) (int, error) {
	count, err := c.Conn.Read(into)
	c.watch.bytes.Add(uint64(count))
	return count, err
}

// onSilence has a context ended if the server falls silent, until the returned function is called.
func (s *server) onSilence(end context.CancelFunc) (stop func()) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.silence.listeners == nil {
		s.silence.listeners = map[*context.CancelFunc]struct{}{}
		s.servers.start(s.watchSilence)
	}
	s.silence.listeners[&end] = struct{}{}
	return func() {
		s.mutex.Lock()
		defer s.mutex.Unlock()
		delete(s.silence.listeners, &end)
	}
}

// watchSilence returns when no listener is left.
func (s *server) watchSilence() {
	ctx, cancel := context.WithCancel(s.servers.context)
	defer cancel()
	var unsent atomic.Bool
	for quiet, seen := 0, s.silence.bytes.Load(); pause(ctx, silenceInterval) == nil; {
		// A connection whose streams are all in use can't be probed.
		if !unsent.Load() || s.connection.GetState() != connectivity.Ready {
			quiet++
		}
		if s.silence.bytes.Load() != seen {
			quiet, seen = 0, s.silence.bytes.Load()
		}
		if !s.keepListeners(quiet < leaveAfterIntervals) {
			return
		}
		if quiet == probeAfterIntervals && unsent.CompareAndSwap(false, true) {
			s.servers.tasks.Go(func() { s.probe(ctx, &unsent) })
		}
	}
}

// probe asks for anything. Even a refusal shows that the server lives.
func (s *server) probe(ctx context.Context, unsent *atomic.Bool) {
	ctx, cancel := context.WithCancel(metadata.AppendToOutgoingContext(ctx, "traceparent", protocol.NotSampled))
	defer cancel()
	stream, err := s.connection.NewStream(ctx, new(grpc.StreamDesc), api.Cluster_Status_FullMethodName)
	if unsent.Store(false); err == nil && stream.SendMsg(new(api.StatusRequest)) == nil {
		defer time.AfterFunc(requestTimeout, cancel).Stop()
		_ = stream.RecvMsg(new(api.StatusResponse))
	}
}

// keepListeners ends them unless the server is heard, and reports whether any are left.
func (s *server) keepListeners(isHeard bool) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if isHeard && len(s.silence.listeners) > 0 {
		return true
	}
	for end := range s.silence.listeners {
		s.silence.leftAfter.Store(s.silence.bytes.Load())
		s.silence.leftAt.Store(new(time.Now()))
		(*end)()
	}
	s.silence.listeners = nil
	return false
}
