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

// Heartbeats
//
// To a client, an idle watch looks the same as a watch whose server is frozen, partitioned or out of disk space. So a
// client may ask for heartbeats, which are responses without events. They follow one rule:
//
//	A heartbeat is queued only after a recent read that a quorum has confirmed, and this server has caught up with.
//
// A server that can't keep up with a leader therefore falls silent, and its clients fail over. One read serves all
// watchers, so a heartbeat costs little more than its few bytes. Each heartbeat also carries a checksum of the members'
// client addresses, from which a client can tell that its list of members is out of date.

const (
	// confirmationAge is how old the read behind a heartbeat may be. It lets watches that begin together share one
	// read.
	confirmationAge = protocol.WatchHeartbeat / 2
	// confirmationPause is the pause after a failed read. It is short, because all watchers are waiting for the next
	// leader.
	confirmationPause = 100 * time.Millisecond
	// heartbeatBatch is how many watchers are woken before other goroutines get a chance to run. Waking thousands at
	// once would keep the server's main loop waiting for a CPU.
	heartbeatBatch = 32
)

// A heartbeatListener delivers heartbeats to one watcher, each as the checksum of the members. It buffers one
// heartbeat, and further heartbeats are dropped, so that a busy watcher delays no other watcher.
type heartbeatListener chan uint32

// heartbeats is the set of watchers that have asked for heartbeats. It is safe for concurrent use.
type heartbeats struct {
	// joined wakes [Store.sendHeartbeats] when a watcher has joined.
	joined chan struct{}

	mutex sync.Mutex
	all   map[heartbeatListener]struct{}
	// newcomers are the listeners that have had no heartbeat yet.
	newcomers map[heartbeatListener]struct{}
}

func newHeartbeats() *heartbeats {
	return &heartbeats{
		joined: make(chan struct{}, 1),
		all:    map[heartbeatListener]struct{}{}, newcomers: map[heartbeatListener]struct{}{},
	}
}

// join adds a listener, until leave is called. The listener's first heartbeat comes as soon as possible, because its
// client may be waiting for proof that this server is better than another.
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

// send gives a heartbeat to all listeners if toAll is set, and otherwise only to the newcomers. It waits for no
// listener.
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

// sendHeartbeats sends a heartbeat to all listeners once per [protocol.WatchHeartbeat], and to each newcomer at once,
// until the context ends. It makes no reads while there are no listeners.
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
			// If the context ends during the pause, the next select notices that.
			_ = poll.Pause(ctx, confirmationPause)
			continue
		}
		toAll := time.Until(due) <= 0
		if toAll {
			due = time.Now().Add(protocol.WatchHeartbeat)
		}
		s.heartbeats.send(toAll, members)
	}
}

// confirmServing waits until this server has applied everything that was committed [confirmationAge] ago. It returns
// the checksum of the members' client addresses.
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
