// Package fifo has a first-in, first-out queue.
package fifo

// A Queue is a queue whose memory is reused.
type Queue[T any] struct {
	Items []T
	head  int
}

// Reset removes all items.
func (q *Queue[T]) Reset() {
	q.Items = q.Items[:0]
	q.head = 0
}

// Waiting are the items in the queue, the oldest first.
func (q *Queue[T]) Waiting() []T { return q.Items[q.head:] }

// Push adds an item.
func (q *Queue[T]) Push(item T) { q.Items = append(q.Items, item) }

// Drop removes the oldest items.
func (q *Queue[T]) Drop(count int) {
	q.head += count
	if q.head == len(q.Items) {
		q.Reset()
	} else if q.head > 1024 {
		q.Items = q.Items[:copy(q.Items, q.Items[q.head:])]
		q.head = 0
	}
}
