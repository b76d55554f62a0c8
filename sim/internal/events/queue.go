// Package events is a run's event queue, ordered by virtual time.
package events

import (
	"slices"

	"github.com/driftless-raft/driftless/sim/internal/decisions"
)

// An Event is something that is scheduled to happen at a virtual time.
type Event struct {
	At     uint64 // the virtual time, in nanoseconds
	order  uint64 // the order of insertion, which breaks ties
	Value  uint64
	Boot   uint32 // the server's Process.Boot, by which an event for a process that has ended is recognized
	Kind   Kind
	Server uint8
}

func (e *Event) before(other *Event) bool {
	return e.At < other.At || (e.At == other.At && e.order < other.order)
}

// A Queue holds the scheduled events in a binary min-heap. Its memory is reused for the next run.
type Queue struct {
	Heap  []Event
	order uint64
	// Divert, if not nil, receives pushed events in place of the heap. It is set while a list of actions is replayed.
	Divert func(Event)
}

// Reset removes all events.
func (q *Queue) Reset() {
	q.Heap = q.Heap[:0]
	q.order = 0
}

// Push adds an event.
func (q *Queue) Push(e Event) {
	q.order++
	e.order = q.order
	if q.Divert != nil {
		q.Divert(e)
		return
	}
	q.Heap = append(q.Heap, e)
	i := len(q.Heap) - 1
	for i > 0 {
		parent := (i - 1) / 2
		if !e.before(&q.Heap[parent]) {
			break
		}
		q.Heap[i] = q.Heap[parent]
		i = parent
	}
	q.Heap[i] = e
}

// pop removes the first event. The queue must not be empty.
func (q *Queue) pop() Event {
	first := q.Heap[0]
	last := len(q.Heap) - 1
	e := q.Heap[last]
	q.Heap = q.Heap[:last]
	if last == 0 {
		return first
	}
	i := 0
	for {
		child := 2*i + 1
		if child >= last {
			break
		}
		if child+1 < last && q.Heap[child+1].before(&q.Heap[child]) {
			child++
		}
		if !q.Heap[child].before(&e) {
			break
		}
		q.Heap[i] = q.Heap[child]
		i = child
	}
	q.Heap[i] = e
	return first
}

// Take removes and returns the earliest event. If the first two events have the same time, a random choice picks
// between them, so that runs explore both orders.
func (q *Queue) Take(source *decisions.Source) Event {
	first := q.pop()
	if len(q.Heap) > 0 && q.Heap[0].At == first.At && source.Draw(2) == 1 {
		second := q.pop()
		q.Push(first)
		return second
	}
	return first
}

// Restore restores the heap order after the caller has changed or removed events in Heap.
func (q *Queue) Restore() {
	slices.SortFunc(q.Heap, func(a, b Event) int {
		if a.before(&b) {
			return -1
		}
		return 1
	})
}

// Never is a time that no run reaches. Events are parked at this time while their server is paused, or their disk
// hangs, indefinitely.
const Never = uint64(1) << 62

// Postpone moves the events for which the function returns true to the given time, which may also be earlier.
func (q *Queue) Postpone(which func(*Event) bool, until uint64) {
	for i := range q.Heap {
		if which(&q.Heap[i]) {
			q.Heap[i].At = until
		}
	}
	q.Restore()
}
