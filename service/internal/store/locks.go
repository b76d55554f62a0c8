package store

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/service/internal/port"
)

const (
	// turnTime is how long the other waiters wait for a client that has been told of its turn. It is also the longest
	// pause between two responses of [Store.Wait], so that a client can tell when its leader has failed.
	turnTime = time.Second
	// createTimeout limits the write that acquires a lock, together with the write that may have to release it again.
	// These writes need their own limit, because they go on after their caller has left.
	createTimeout = 10 * time.Second
	// EndlessWait is the duration that stands for waiting for a lock without a time limit.
	EndlessWait = 100 * 365 * 24 * time.Hour
)

var errQueueEnded = apierror.New(protocol.LeaderChanged,
	"this server no longer leads: wait for the lock at the next leader")

// inQueues calls do with the mutex held, so that do may use the lock queues and their waiters.
func (m *Machine) inQueues(do func()) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	do()
	if probe.Enabled {
		m.probeInvariants()
	}
}

// openQueues lets waiters join the queues during one term of this leader, until closeQueues is called. The waiters fail
// with LEADER_CHANGED when termEnded is closed.
func (m *Machine) openQueues(termEnded <-chan struct{}) (closeQueues func()) {
	m.inQueues(func() { m.queues = lockQueues{termEnded: termEnded, byKey: map[string]*lockQueue{}} })
	return func() { m.inQueues(func() { m.queues = lockQueues{} }) }
}

// Queues returns the number of locks that have waiters at this server.
func (m *Machine) Queues() (count int) {
	m.inQueues(func() { count = len(m.queues.byKey) })
	return count
}

// joinQueue admits a request for a lock, and adds a waiter to the end of the lock's queue. It fails unless this server
// leads and has opened its queues. After a success, the caller must call [Machine.leaveQueue].
func (s *Store) joinQueue(ctx context.Context, key string) (w *lockWaiter, _ error) {
	if err := s.requests.AdmitCall(ctx, hosting.Store, operations.CheckWrittenKey(key)); err != nil {
		return nil, err
	}
	m := s.machine
	isSilent, _ := port.Silence(ctx)
	m.inQueues(func() {
		if m.queues.termEnded != nil && m.loading == nil {
			_, taken := m.store.View().Get(key)
			w = m.queues.join(key, taken, isSilent)
		}
	})
	if w != nil {
		return w, nil
	}
	switch status, err := s.server.Status(ctx); {
	case err != nil:
		return nil, apierror.Of(err)
	case status.Role != raft.Leader:
		return nil, apierror.NotLeader(&status)
	}
	return nil, apierror.New(protocol.Busy, "the new leader has not applied its log yet")
}

func (m *Machine) leaveQueue(w *lockWaiter) { m.inQueues(func() { m.queues.leave(w) }) }

// Admitted implements [requests.Keys]. If the write is a transaction that only deletes one key, as the release of a
// lock does, the next waiter for that key gets its turn without waiting for the deletion to commit.
func (m *Machine) Admitted(w operations.Write) {
	if t, is := w.(operations.Transact); is && len(t.GetChanges()) == 1 && t.GetChanges()[0].GetDelete() {
		m.inQueues(func() { m.queues.releasing(t.GetChanges()[0].GetKey()) })
	}
}

// awaitTurn waits up to the given time for a waiter's turn, and reports whether the turn has come. A turn that the
// waiter already has counts even if the time is 0. Meanwhile, awaitTurn tells the queue whenever the waiter's client
// falls silent or responds again. It fails if the term or the context ends.
func (m *Machine) awaitTurn(ctx context.Context, w *lockWaiter, within time.Duration) (bool, error) {
	var late <-chan time.Time
	if len(w.turn) == 0 {
		late = time.After(within)
	}
	for {
		isSilent, changed := port.Silence(ctx)
		// Only this goroutine changes w.isSilent, so it may read the field without the mutex.
		if isSilent != w.isSilent {
			m.inQueues(func() { w.setSilent(isSilent) })
		}
		select {
		case <-w.turn:
			return true, nil
		case <-late:
			return false, nil
		case <-changed:
		case <-w.termEnded:
			return false, errQueueEnded
		case <-ctx.Done():
			return false, apierror.Of(&server.Error{Err: ctx.Err()})
		}
	}
}

// Wait implements [api.LocksServer]. It holds a place in the queue, for as long as the stream lasts, for a client that
// creates the lock's key itself. Each request on the stream asks for one turn. Wait responds at once and then at least
// once a second, and each response says whether the client's turn has come.
func (s *Store) Wait(stream grpc.BidiStreamingServer[api.WaitRequest, api.WaitResponse]) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	w, err := s.joinQueue(stream.Context(), first.GetKey())
	if err != nil {
		return err
	}
	m := s.machine
	defer m.leaveQueue(w)
	ctx, stop := port.WatchCaller(stream.Context())
	defer stop()
	refused := make(chan error, 1)
	// This goroutine ends with the stream, which makes Recv fail.
	go func() {
		_, err := stream.Recv()
		for ; err == nil; _, err = stream.Recv() {
			m.inQueues(w.askAgain)
		}
		if !errors.Is(err, io.EOF) {
			refused <- err
		}
	}()
	for within := time.Duration(0); ; within = turnTime {
		turn, err := m.awaitTurn(ctx, w, within)
		if err == nil && len(refused) > 0 {
			err = <-refused
		}
		if err != nil {
			return err
		}
		m.inQueues(func() {
			// If the waiter still has a turn, its client has let that turn pass, so the next waiter is called.
			if !turn && len(w.turn) == 0 {
				w.endTurn()
			}
		})
		if err := stream.Send(&api.WaitResponse{Turn: turn}); err != nil {
			return err
		}
	}
}

// Acquire implements [api.LocksServer]. It waits in the lock's queue, and creates the key on the caller's behalf when
// its turn comes. If another client takes the lock first, Acquire keeps its place and waits again. The revision in the
// response is the fencing token, or 0 if the request's wait time has run out, which is not an error.
func (s *Store) Acquire(ctx context.Context, r *api.AcquireRequest) (*api.AcquireResponse, error) {
	begun, wait := time.Now(), EndlessWait
	if r.WaitMs != nil && r.GetWaitMs() < uint64(wait.Milliseconds()) {
		wait = time.Duration(r.GetWaitMs()) * time.Millisecond
	}
	create, err := lockTransaction(r)
	if err != nil {
		return nil, err
	}
	w, err := s.joinQueue(ctx, r.GetKey())
	if err != nil {
		return nil, err
	}
	defer s.machine.leaveQueue(w)
	ctx, stop := port.WatchCaller(ctx)
	defer stop()
	for ; ; s.machine.inQueues(w.askAgain) {
		if turn, err := s.machine.awaitTurn(ctx, w, wait-time.Since(begun)); !turn {
			return &api.AcquireResponse{}, err
		}
		waited := time.Since(begun)
		if token, err := s.createLock(ctx, create); token != 0 || err != nil {
			return &api.AcquireResponse{Revision: token, WaitedMs: uint64(waited.Milliseconds())}, err
		}
	}
}

// createLock tries to create a lock's key, and returns the fencing token, or 0 if another client holds the lock. The
// write goes on even if the caller leaves. If it then succeeds, createLock releases the lock again, which would
// otherwise stay taken until it expires.
func (s *Store) createLock(caller context.Context, create *api.TransactRequest) (uint64, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(caller), createTimeout)
	defer cancel()
	done, err := s.requests.Transact(ctx, create)
	if !done.GetApplied() || caller.Err() == nil {
		return done.GetRevision(), err
	}
	key := create.GetChanges()[0].GetKey()
	_, err = s.requests.Transact(ctx, &api.TransactRequest{
		Conditions: []*api.Condition{{Key: key, Revision: done.GetRevision()}},
		Changes:    []*api.Change{{Key: key, Delete: true}},
	})
	return 0, apierror.Of(&server.Error{Err: caller.Err(), Unknown: err != nil})
}

// lockTransaction validates a request for a lock, and returns the transaction that creates the lock's key if the key is
// missing.
func lockTransaction(r *api.AcquireRequest) (*api.TransactRequest, error) {
	create := &api.TransactRequest{
		Conditions: []*api.Condition{{Key: r.GetKey()}},
		Changes:    []*api.Change{{Key: r.GetKey(), Value: r.GetValue(), TtlMs: r.GetTtlMs()}},
	}
	if r.GetTtlMs() <= 0 {
		return nil, apierror.New(protocol.BadRequest, "a lock needs a time to live")
	}
	// A transaction that can't be encoded is refused here, so that its caller does not wait for a turn in vain.
	if _, err := (operations.Transact{TransactRequest: create}).AppendCommand(nil); err != nil {
		return nil, cmp.Or(operations.CheckWrittenKey(r.GetKey()), apierror.Of(err))
	}
	return create, nil
}
