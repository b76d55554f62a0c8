package store

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// A quiet watch looks the same as one whose server is frozen, cut off or out of disk space. So a client may ask for
// heartbeats. Each follows a read that a majority has confirmed and that this server has caught up with. One such read
// serves all watchers, so a heartbeat costs little more than its few bytes.

const (
	// confirmationAge is how old that read may be. Watchers that begin together then share one read.
	confirmationAge = protocol.WatchHeartbeat / 2
	// confirmationPause follows a read that has failed. It is short, since all watchers wait for the next leader.
	confirmationPause = 100 * time.Millisecond
	// heartbeatBatch is how many watchers are woken before other goroutines may run. Thousands at once would keep
	// the server's main loop waiting for a CPU.
	heartbeatBatch = 32
)

// A heartbeatListener receives the checksum of the members with each heartbeat. It holds one heartbeat, so that a
// watcher that is busy delays no other.
type heartbeatListener chan uint32

// heartbeats are the watchers that have asked for them.
type heartbeats struct {
	joined chan struct{} // holds an element after a watcher has joined

	mutex     sync.Mutex
	all       map[heartbeatListener]struct{}
	newcomers map[heartbeatListener]struct{} // have had no heartbeat yet
}

func newHeartbeats() *heartbeats {
	return &heartbeats{
		joined: make(chan struct{}, 1),
		all:    map[heartbeatListener]struct{}{}, newcomers: map[heartbeatListener]struct{}{},
	}
}

// join adds a listener. Its first heartbeat comes as soon as possible, because its client may be waiting for proof that
// this server is better than another.
func (h *heartbeats) join() (_ heartbeatListener, leave func()) {
	listener := make(heartbeatListener, 1)
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.all[listener], h.newcomers[listener] = struct{}{}, struct{}{}
	select {
	case h.joined <- struct{}{}:
	default:
	}
	return listener, func() {
		h.mutex.Lock()
		defer h.mutex.Unlock()
		delete(h.all, listener)
		delete(h.newcomers, listener)
	}
}

func (h *heartbeats) hasListeners() bool {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	return len(h.all) > 0
}

// send gives a heartbeat to all listeners, or only to the newcomers.
func (h *heartbeats) send(toAll bool, members uint32) {
	h.mutex.Lock()
	chosen := h.newcomers
	if toAll {
		chosen = h.all
	}
	listeners := slices.AppendSeq(make([]heartbeatListener, 0, len(chosen)), maps.Keys(chosen))
	clear(h.newcomers)
	h.mutex.Unlock()
	for batch := range slices.Chunk(listeners, heartbeatBatch) {
		for _, listener := range batch {
			select {
			case listener <- members:
			default:
			}
		}
		runtime.Gosched()
	}
}

// sendHeartbeats serves the listeners until the context ends.
func (s *Store) sendHeartbeats(ctx context.Context) {
	for due := time.Now(); ; {
		var isDue <-chan time.Time
		if s.heartbeats.hasListeners() {
			isDue = time.After(time.Until(due))
		}
		select {
		case <-ctx.Done():
			return
		case <-s.heartbeats.joined:
		case <-isDue:
		}
		members, err := s.confirmServing(ctx)
		if err != nil {
			due = time.Now()
			_ = poll.Pause(ctx, confirmationPause) // The select notices the end.
			continue
		}
		toAll := time.Until(due) <= 0
		if toAll {
			due = time.Now().Add(protocol.WatchHeartbeat)
		}
		s.heartbeats.send(toAll, members)
	}
}

// confirmServing waits until this server has applied all that was committed a moment ago. It returns the checksum of
// the members.
func (s *Store) confirmServing(ctx context.Context) (members uint32, _ error) {
	if err := s.server.ReadWithin(ctx, confirmationAge, nil); err != nil {
		return 0, err
	}
	status, err := s.server.Status(ctx)
	addresses := make([]string, len(status.Members))
	for i := range status.Members {
		addresses[i] = status.Members[i].ClientAddress
	}
	return protocol.MembersChecksum(addresses), err
}
