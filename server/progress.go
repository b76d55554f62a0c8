package server

import (
	"context"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/outcome"
	"github.com/driftless-raft/driftless/raft"
)

// A LeaderTerm is one term of this server as the leader.
type LeaderTerm struct {
	// Term rises from leader to leader. A restored cluster counts terms anew.
	Term raft.Term
	// Propose is [Server.Propose] within the term. Afterwards it is refused, even if this server leads again.
	// It returns before a [statemachine.Durable] machine has committed the command. Before you read the database, call
	// Barrier of package service, or read within [Server.Read].
	Propose func(ctx context.Context, command []byte) ([]byte, error)
}

// Lead calls a function once for each term in which this server leads, as soon as it has applied the commands of all
// earlier terms. The function's context ends when the server learns that it no longer leads. Calls never overlap.
//
// A server that is cut off or paused learns that late, so another may already work as the leader. Propose what must
// happen only once. Lead returns when its context or the server has ended, and the function has returned.
func (s *Server) Lead(ctx context.Context, work func(context.Context, LeaderTerm)) error {
	leading := &s.loop.progress.term
	for term := raft.Term(0); ; {
		next, err := leading.await(ctx, s.ended, func(now raft.Term) bool { return now > term })
		term = next
		if err != nil {
			return err
		}
		within, end := context.WithCancel(ctx)
		var watcher sync.WaitGroup
		watcher.Go(func() {
			defer end()
			_, _ = leading.await(within, s.ended, func(now raft.Term) bool { return now != next })
		})
		work(within, LeaderTerm{Term: next, Propose: func(ctx context.Context, command []byte) ([]byte, error) {
			return s.proposeIn(ctx, command, next)
		}})
		end()
		watcher.Wait()
	}
}

// Applied waits until this server has applied an entry after the given one, and returns the last. To follow the
// changes of a machine, call it in a loop with its last result, and read the machine after each call.
func (s *Server) Applied(ctx context.Context, after raft.Index) (raft.Index, error) {
	return s.loop.progress.applied.await(ctx, s.ended, func(now raft.Index) bool { return now > after })
}

// Leader implements [hosting.Server].
func (s ownedServer) Leader() (hosting.Leader, <-chan struct{}) { return s.loop.progress.leader.get() }

// progress is what other goroutines may wait for.
type progress struct {
	applied awaitable[raft.Index]
	term    awaitable[raft.Term] // in which this server leads and has applied an entry, or 0
	leader  awaitable[hosting.Leader]
}

func (m *mainLoop) publishProgress() {
	if !m.running {
		return
	}
	applied := m.state.Applied
	if !m.applier.IsCommitted() {
		applied = m.progress.applied.value // A program may read the database directly.
	}
	m.progress.applied.set(applied)
	m.publishLeader()
	switch n := m.driver.Node(); {
	case n.Role() != raft.Leader:
		m.progress.term.set(0)
	case m.progress.term.value == n.Term():
	case hasAppliedEarlierTerms(n, applied):
		m.progress.term.set(n.Term())
	default:
		m.progress.term.set(0)
	}
}

// publishLeader also precedes each refusal of reads, so that a refused caller finds no older leader than the refusal.
func (m *mainLoop) publishLeader() {
	if !m.running {
		return
	}
	before := &m.progress.leader.value
	leader := hosting.Leader{Term: m.driver.Node().Term(), Since: before.Since}
	if id := m.driver.Node().Leader().ID; id != 0 {
		leader.Address = m.transport.addresses.of(id).Client
	}
	if leader.Address != before.Address {
		leader.Since = time.Now()
	}
	m.progress.leader.set(leader)
}

// hasAppliedEarlierTerms reports whether the last applied entry is of the node's own term. Until then a leader's state
// may lack what earlier leaders have acknowledged.
func hasAppliedEarlierTerms(n *raft.Node, applied raft.Index) bool {
	return n.Fate(applied, n.Term()) == raft.Committed
}

// An awaitable is a value that the main loop sets, and reads without the lock.
type awaitable[T comparable] struct {
	mutex   sync.Mutex
	value   T
	changed chan struct{} // nil while none waits
}

func (a *awaitable[T]) set(value T) {
	if a.value == value {
		return
	}
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.changed != nil {
		close(a.changed)
	}
	a.value, a.changed = value, nil
}

// get returns the value, and a channel that is closed when it changes.
func (a *awaitable[T]) get() (T, <-chan struct{}) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.changed == nil {
		a.changed = make(chan struct{})
	}
	return a.value, a.changed
}

func (a *awaitable[T]) await(ctx context.Context, ended <-chan struct{}, suffices func(T) bool) (T, error) {
	for {
		value, changed := a.get()
		if ctx.Err() == nil && suffices(value) {
			return value, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return value, &Error{Err: outcome.Cause(ctx)}
		case <-ended:
			return value, &Error{Err: ErrClosed}
		}
	}
}
