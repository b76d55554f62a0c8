package store

import (
	"container/list"

	"github.com/driftless-raft/driftless/statemachine/kv"
)

// lockQueues decide which waiter may try next to create a lock's key. They are only in the leader's memory. The
// condition of that write keeps the lock safe, also beside clients that don't queue.
//
// While a key is missing, the first waiter that is ready has the turn. It keeps its place until it leaves, but must say
// again that it is ready. So one that has died holds up the others only once. A waiter whose connection is silent is
// passed over at once, and keeps its place too.
type lockQueues struct {
	termEnded <-chan struct{} // nil unless the server leads
	byKey     map[string]*lockQueue
}

type lockQueue struct {
	key     string
	taken   bool
	waiters list.List   // of *lockWaiter
	called  *lockWaiter // whose turn it is, or nil
}

type lockWaiter struct {
	queue     *lockQueue
	place     *list.Element
	ready     bool
	isSilent  bool
	turn      chan struct{} // gets an element with each
	termEnded <-chan struct{}
}

// join adds a waiter, which is ready.
func (l *lockQueues) join(key string, taken, isSilent bool) *lockWaiter {
	if l.byKey[key] == nil {
		l.byKey[key] = &lockQueue{key: key, taken: taken}
	}
	w := &lockWaiter{queue: l.byKey[key], isSilent: isSilent, turn: make(chan struct{}, 1), termEnded: l.termEnded}
	w.place = w.queue.waiters.PushBack(w)
	w.askAgain()
	return w
}

func (l *lockQueues) leave(w *lockWaiter) {
	q := w.queue
	q.waiters.Remove(w.place)
	w.endTurn()
	if q.waiters.Len() == 0 && l.byKey[q.key] == q {
		delete(l.byKey, q.key)
	}
}

// changed takes in a change of any key.
func (l *lockQueues) changed(key string, exists bool) {
	if q := l.byKey[key]; q != nil && q.taken != exists {
		q.taken = exists
		if exists {
			q.called = nil
		}
		q.callNext()
	}
}

// loaded takes in a snapshot. A deposed leader can load one before its queues have learned that the term has ended.
func (l *lockQueues) loaded(view kv.View) {
	for key := range l.byKey {
		_, exists := view.Get(key)
		l.changed(key, exists)
	}
}

// releasing takes in that a key's deletion is about to be proposed. The next waiter's request can follow it into the log
// without waiting for its commit. If that comes too early, it fails, and the waiter keeps its place.
func (l *lockQueues) releasing(key string) {
	if q := l.byKey[key]; q != nil {
		q.callFirstReady()
	}
}

func (w *lockWaiter) askAgain() {
	w.ready = true
	w.endTurn()
}

func (w *lockWaiter) setSilent(isSilent bool) {
	w.isSilent = isSilent
	w.queue.callNext()
}

func (w *lockWaiter) canTakeTurn() bool { return w.ready && !w.isSilent }

func (w *lockWaiter) endTurn() {
	if w.queue.called == w {
		w.queue.called = nil
	}
	w.queue.callNext()
}

func (q *lockQueue) callNext() {
	if !q.taken {
		q.callFirstReady()
	}
}

func (q *lockQueue) callFirstReady() {
	for place := q.waiters.Front(); place != nil && q.called == nil; place = place.Next() {
		if w, _ := place.Value.(*lockWaiter); w.canTakeTurn() {
			q.called, w.ready = w, false
			select {
			case w.turn <- struct{}{}:
			default:
			}
		}
	}
}
