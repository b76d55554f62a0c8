// Package fifo provides a first-in, first-out queue.
package fifo

// A Queue is a first-in, first-out queue that reuses its memory. The zero value is an empty queue.
type Queue[T any] struct {
	Items []T
	head  int
}

// Reset removes all items.
func (q *Queue[T]) Reset() {
	q.Items = q.Items[:0]
	q.head = 0
}

// Waiting returns the items in the queue, oldest first.
func (q *Queue[T]) Waiting() []T { return q.Items[q.head:] }

// Push adds an item.
func (q *Queue[T]) Push(item T) { q.Items = append(q.Items, item) }

// Drop removes the oldest count items.
func (q *Queue[T]) Drop(count int) {
	q.head += count
	if q.head == len(q.Items) {
		q.Reset()
	} else if q.head > 1024 {
		q.Items = q.Items[:copy(q.Items, q.Items[q.head:])]
		q.head = 0
	}
}
