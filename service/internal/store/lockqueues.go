package store

import (
	"container/list"

	"github.com/driftless-raft/driftless/statemachine/kv"
)

// lockQueues decide which waiter may try next to acquire each lock. The mutex of the [Machine] guards the queues and
// their waiters.
//
// A lock is a key that is created on the condition that it is missing. That condition alone keeps the lock safe, even
// against clients that don't queue. But if all waiters raced for a free lock, each release would cause a write per
// waiter, and an unlucky waiter might never win. So the leader gives the waiters turns, in the order of their arrival.
// Because safety does not depend on the queues, they exist only in the leader's memory, and end with its term.
//
// A turn is the permission to try once. A waiter is ready if it has asked for a turn and has not yet got it:
//
//	          +-------+  the key is missing, and no     +--------+  the key is created,   +------+
//	join ---> | ready | ------------------------------> | called | ---------------------> | idle |
//	          +-------+  earlier waiter can take a turn +--------+  or the turn times out +------+
//	              ^                                          |                                |
//	              +--------------- askAgain -----------------+--------------------------------+
//
// The invariants are:
//
//   - At most one waiter of a queue is called. While the key is missing and any waiter can take a turn, a waiter is
//     called. A waiter is also called just before a release is proposed.
//   - A waiter keeps its place until it leaves, but must ask again after each turn. So a waiter that has died holds up
//     the others only once.
//   - A waiter whose connection is known to be silent gets no new turn. It is passed over at once, and keeps its place
//     unless another server has forwarded it.
//   - A queue exists only while it has waiters.
type lockQueues struct {
	// termEnded is closed when the leader's term ends. It is nil while the queues are not open, as on a follower.
	termEnded <-chan struct{}
	byKey     map[string]*lockQueue
}

// A lockQueue holds the waiters for one lock.
type lockQueue struct {
	key string
	// taken says whether the lock's key exists.
	taken bool
	// waiters lists each *lockWaiter, in the order of arrival.
	waiters list.List
	// called is the waiter whose turn it is, or nil.
	called *lockWaiter
}

// A lockWaiter is the place of one request in a [lockQueue].
type lockWaiter struct {
	queue *lockQueue
	place *list.Element
	// ready says that the waiter has asked for a turn, and has not got it yet.
	ready bool
	// isSilent says that the client's connection has stopped responding.
	isSilent bool
	// turn receives an element when the waiter is called.
	turn      chan struct{}
	termEnded <-chan struct{}
}

// join adds a ready waiter to the end of a lock's queue. taken says whether the lock's key exists.
func (l *lockQueues) join(key string, taken, isSilent bool) *lockWaiter {
	if l.byKey[key] == nil {
		l.byKey[key] = &lockQueue{key: key, taken: taken}
	}
	w := &lockWaiter{queue: l.byKey[key], isSilent: isSilent, turn: make(chan struct{}, 1), termEnded: l.termEnded}
	w.place = w.queue.waiters.PushBack(w)
	w.askAgain()
	return w
}

// leave removes a waiter, and passes its turn on if it has one. The waiter's queue may belong to an earlier term.
func (l *lockQueues) leave(w *lockWaiter) {
	q := w.queue
	q.waiters.Remove(w.place)
	w.endTurn()
	if q.waiters.Len() == 0 && l.byKey[q.key] == q {
		delete(l.byKey, q.key)
	}
}

// changed records that a key was written or deleted. If the key has a queue, its creation ends the present turn, and
// its deletion calls the next waiter.
func (l *lockQueues) changed(key string, exists bool) {
	if q := l.byKey[key]; q != nil && q.taken != exists {
		q.taken = exists
		if exists {
			q.called = nil
		}
		q.callNext()
	}
}

// loaded brings the queues up to date after the store has loaded a snapshot. A deposed leader can load a snapshot
// before its queues have learned that the term has ended.
func (l *lockQueues) loaded(view kv.View) {
	for key := range l.byKey {
		_, exists := view.Get(key)
		l.changed(key, exists)
	}
}

// releasing calls the next waiter when the deletion of a lock's key is about to be proposed. That waiter's write can
// then follow the deletion into the log, without waiting for the deletion to commit. If the write arrives too early,
// its condition fails, and the waiter keeps its place.
func (l *lockQueues) releasing(key string) {
	if q := l.byKey[key]; q != nil {
		q.callFirstReady()
	}
}

// askAgain ends the waiter's turn, if it has one, and makes the waiter ready for another turn.
func (w *lockWaiter) askAgain() {
	w.ready = true
	w.endTurn()
}

func (w *lockWaiter) setSilent(isSilent bool) {
	w.isSilent = isSilent
	w.queue.callNext()
}

func (w *lockWaiter) canTakeTurn() bool { return w.ready && !w.isSilent }

// endTurn ends the waiter's turn, if it has one, and calls the next waiter if the lock is free.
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

// callFirstReady gives the turn to the first waiter that can take it, unless a waiter is already called.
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
