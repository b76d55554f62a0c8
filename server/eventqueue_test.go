package server

import (
	"errors"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/server/internal/peers"
)

// expectPush pushes an event a number of times, and expects the same result each time.
func expectPush(t *testing.T, q *eventQueue, e event, times int, want error) {
	t.Helper()
	for i := range times {
		if err := q.push(e); !errors.Is(err, want) {
			t.Fatalf("push %d: got %v, want %v", i, err, want)
		}
	}
}

func TestAQueueFullOfMessagesDropsOnlyMessages(t *testing.T) {
	q, message := newEventQueue(), event{message: new(peers.Inbound)}
	expectPush(t, q, event{request: new(request)}, 1, nil)
	expectPush(t, q, message, maxQueuedMessages-1, nil)
	expectPush(t, q, event{traced: new(tracedCommand)}, 1, nil)
	expectPush(t, q, message, 2, ErrBusy)
	expectPush(t, q, event{traced: new(tracedCommand)}, 1, ErrBusy)
	expectPush(t, q, event{request: new(request)}, 1, nil)
	if dropped, refused := q.overflow(); dropped != 3 || refused != 0 || len(q.wake) != 1 {
		t.Errorf("%d were dropped and %d refused, with %d signals", dropped, refused, len(q.wake))
	}
	if events := q.drain(nil, 0); len(events) != maxQueuedMessages+2 {
		t.Errorf("it held %d events", len(events))
	}
	expectPush(t, q, message, 1, nil)
}

func TestAQueueFullOfRequestsRefusesOnlyRequests(t *testing.T) {
	q, one := newEventQueue(), event{request: new(request)}
	q.drain(nil, maxWaitingRequests-3)
	expectPush(t, q, event{requests: make([]*request, 4)}, 1, ErrBusy)
	expectPush(t, q, event{requests: make([]*request, 2)}, 1, nil)
	expectPush(t, q, one, 1, nil)
	expectPush(t, q, one, 1, ErrBusy)
	q.drain(nil, maxWaitingRequests+1)
	expectPush(t, q, event{message: new(peers.Inbound)}, 1, nil)
	expectPush(t, q, event{action: new(loopCall)}, 1, nil)
	if dropped, refused := q.overflow(); dropped != 0 || refused != 5 {
		t.Errorf("%d were dropped and %d refused", dropped, refused)
	}
}

func TestAClosedQueueHoldsAndTakesNothing(t *testing.T) {
	q := newEventQueue()
	expectPush(t, q, event{action: new(loopCall)}, 1, nil)
	q.close()
	expectPush(t, q, event{action: new(loopCall)}, 1, ErrClosed)
	if events := q.drain(nil, 0); len(events) != 0 {
		t.Errorf("it held %d events", len(events))
	}
}

// This test is for the race detector.
func TestAQueueMayBeUsedByManyGoroutines(*testing.T) {
	for _, use := range []func(*eventQueue){
		func(q *eventQueue) { q.overflow() }, func(q *eventQueue) { q.drain(nil, maxWaitingRequests) }, (*eventQueue).close,
	} {
		q := newEventQueue()
		q.drain(nil, maxWaitingRequests)
		var both sync.WaitGroup
		both.Go(func() { _ = q.push(event{request: new(request)}) })
		both.Go(func() { use(q) })
		both.Wait()
	}
}
