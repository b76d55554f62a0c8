package store

import (
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// The checks in this file let the simulator verify the invariants that the comments of this package state. No released
// binary contains them.

// probeInvariants checks that the sleeping watchers and the lock queues agree with the store. The caller must hold the
// mutex.
func (m *Machine) probeInvariants() {
	probe.Locked(&m.mutex, "the mutex of a store guards its watchers and waiters")
	if m.loading != nil {
		return
	}
	view := probeView(m)
	probe.Invariant(m.sleepers.revision == view.Revision(), "sleeping watchers are told of every change")
	m.sleepers.probeInvariants()
	for key, q := range m.queues.byKey {
		_, exists := view.Get(key)
		probe.Invariant(q.taken == exists, "the queue of a lock knows whether its key exists")
		q.probeInvariants()
	}
}

// probeView returns the store's present view. Unlike [kv.Store.View], it does not make the next change copy the nodes
// of the tree, so the checks don't alter how the store behaves.
func probeView(m *Machine) kv.View {
	view, _ := probe.ViewOf(m.store).(kv.View)
	return view
}

func (s *sleepers) probeInvariants() {
	sleeping, prefixes := 0, 0
	for prefix, tracked := range s.byPrefix {
		if prefix.isExact {
			prefixes++
		}
		probe.Invariant(tracked.users >= max(1, len(tracked.sleeping)), "a prefix is tracked while it has watchers")
		sleeping += len(tracked.sleeping)
	}
	for _, length := range s.lengths {
		prefixes += length.prefixes
	}
	probe.Invariant(sleeping == s.byAge.Len(), "each sleeping watcher is listed by its prefix and by its age")
	probe.Invariant(prefixes == len(s.byPrefix), "the length of each watched prefix is counted")
}

func (q *lockQueue) probeInvariants() {
	isAnyReady, hasCalled := false, q.called == nil
	for place := q.waiters.Front(); place != nil; place = place.Next() {
		w, _ := place.Value.(*lockWaiter)
		isAnyReady, hasCalled = isAnyReady || w.canTakeTurn(), hasCalled || w == q.called
	}
	probe.Invariant(q.waiters.Len() > 0, "a queue ends with its last waiter")
	probe.Invariant(hasCalled, "the turn belongs to a waiter in the queue")
	probe.Invariant(q.taken || !isAnyReady || q.called != nil, "while a lock is free, a waiter that is ready has the turn")
}
