package server

import (
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// An event is something for the main loop: exactly one of its fields is set.
type event struct {
	message   *peers.Inbound         // from a peer
	handshake *peers.Handshake       // a peer has connected
	traced    *tracedCommand         // a leader has named a sampled command
	digest    *divergence.PeerDigest // a peer has sent a digest of its data
	request   *request
	requests  []*request
	action    *loopCall
}

// requestCount returns how many requests the event adds to those that wait for their answer.
func (e *event) requestCount() int {
	if e.request != nil {
		return 1
	}
	return len(e.requests)
}

// An eventQueue passes events to the main loop. If it is full, messages are dropped, and
// requests are refused.
type eventQueue struct {
	mutex    sync.Mutex
	events   []event
	messages int    // of events
	requests int    // of events, and those that had no answer yet at the last drain
	dropped  uint64 // messages
	refused  uint64 // requests
	closed   bool
	wake     chan struct{}
}

const (
	maxQueuedMessages  = 4096
	maxWaitingRequests = 1 << 16
)

func newEventQueue() *eventQueue { return &eventQueue{wake: make(chan struct{}, 1)} }

// push queues an event. It returns ErrBusy if the queue is full, and ErrClosed once the server has ended.
func (q *eventQueue) push(e event) error {
	requests, fromPeer := e.requestCount(), e.message != nil || e.traced != nil
	q.mutex.Lock()
	if q.closed {
		q.mutex.Unlock()
		return ErrClosed
	}
	if fromPeer && q.messages == maxQueuedMessages || requests > 0 && q.requests+requests > maxWaitingRequests {
		if fromPeer {
			q.dropped++
		}
		q.refused += uint64(requests)
		q.mutex.Unlock()
		return ErrBusy
	}
	if fromPeer {
		q.messages++
	}
	q.requests += requests
	q.events = append(q.events, e)
	q.mutex.Unlock()
	q.signal()
	return nil
}

// signal wakes up the reader, even if there is no event.
func (q *eventQueue) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// overflow returns how many messages were dropped and how many requests refused.
func (q *eventQueue) overflow() (dropped, refused uint64) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	return q.dropped, q.refused
}

// drain returns all events, and reuses the memory of earlier ones. waiting is the number of earlier requests that
// still have no answer.
func (q *eventQueue) drain(earlier []event, waiting int) []event {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	events := q.events
	q.events, q.messages, q.requests = earlier[:0], 0, waiting
	return events
}

// close drops all events, and refuses later ones.
func (q *eventQueue) close() {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.events, q.closed = nil, true
}

func (q *eventQueue) isClosed() bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	return q.closed
}

// pushArrival queues what a peer has sent. If a message is dropped, Raft sends it again.
func (q *eventQueue) pushArrival(a peers.Arrival) {
	e := event{handshake: a.Handshake, message: a.Message, digest: a.Digest}
	if ended := a.Ended; ended != nil {
		e.action = &loopCall{waitingCaller: newCaller(), run: func(m *mainLoop) { m.transport.checkLeaderLives(ended) }}
	}
	if peer := a.DiskFailed; peer != 0 {
		e.action = &loopCall{waitingCaller: newCaller(), run: func(m *mainLoop) { m.summaries.note(recording.DiskFailed, peer, lookInterval) }}
	}
	if t := a.Traced; t != nil {
		e.traced = &tracedCommand{trace: Trace{t.Trace, t.Parent}, index: t.Index, term: t.Term, since: time.Now()}
	}
	_ = q.push(e)
}
