// Package events is a run's event queue, ordered by virtual time.
package events

import (
	"slices"

	"github.com/driftless-raft/driftless/sim/internal/decisions"
)

// An Event is something that will happen.
type Event struct {
	At     uint64 // true time, in nanoseconds
	order  uint64 // of insertion, which breaks ties
	Value  uint64
	Boot   uint32 // the server's boot number, if the event ends with its process
	Kind   Kind
	Server uint8
}

func (e *Event) before(other *Event) bool {
	return e.At < other.At || (e.At == other.At && e.order < other.order)
}

// A Queue holds the events to come in a binary heap, whose memory is kept for the next run.
type Queue struct {
	Heap   []Event
	order  uint64
	Divert func(Event) // receives events instead of the queue, when a list of actions is replayed; or nil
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

// Take removes the first event; of two at the same instant a decision picks one.
func (q *Queue) Take(source *decisions.Source) Event {
	first := q.pop()
	if len(q.Heap) > 0 && q.Heap[0].At == first.At && source.Draw(2) == 1 {
		second := q.pop()
		q.Push(first)
		return second
	}
	return first
}

// Restore orders the heap again after events were changed or removed.
func (q *Queue) Restore() {
	slices.SortFunc(q.Heap, func(a, b Event) int {
		if a.before(&b) {
			return -1
		}
		return 1
	})
}

// Never is a time that does not come. Events for a paused server or a held disk wait at it.
const Never = uint64(1) << 62

// Postpone moves events to another time.
func (q *Queue) Postpone(which func(*Event) bool, until uint64) {
	for i := range q.Heap {
		if which(&q.Heap[i]) {
			q.Heap[i].At = until
		}
	}
	q.Restore()
}
