package store

import (
	"cmp"
	"context"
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
	// turnTime is how long the others wait for a client that is told of its turn. It is also the longest silence of a
	// stream, so that a client can tell when its leader has failed.
	turnTime = time.Second
	// createTimeout limits the writes that take a lock, which outlast their caller.
	createTimeout = 10 * time.Second
	// EndlessWait stands for a wait without a limit.
	EndlessWait = 100 * 365 * 24 * time.Hour
)

var errQueueEnded = apierror.New(protocol.LeaderChanged,
	"this server no longer leads: wait for the lock at the next leader")

// inQueues calls a function that may use the queues and their waiters.
func (m *Machine) inQueues(do func()) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	do()
	if probe.Enabled {
		m.probeInvariants()
	}
}

// openQueues admits waiters during one term.
func (m *Machine) openQueues(termEnded <-chan struct{}) (closeQueues func()) {
	m.inQueues(func() { m.queues = lockQueues{termEnded: termEnded, byKey: map[string]*lockQueue{}} })
	return func() { m.inQueues(func() { m.queues = lockQueues{} }) }
}

// Queues returns for how many locks there are waiters.
func (m *Machine) Queues() (count int) {
	m.inQueues(func() { count = len(m.queues.byKey) })
	return count
}

// joinQueue returns a waiter, which the caller must take out of its queue again.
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

// Admitted implements requests.Keys. It tells the queues of a write that frees a lock.
func (m *Machine) Admitted(w operations.Write) {
	if t, is := w.(operations.Transact); is && len(t.GetChanges()) == 1 && t.GetChanges()[0].GetDelete() {
		m.inQueues(func() { m.queues.releasing(t.GetChanges()[0].GetKey()) })
	}
}

// awaitTurn reports whether a waiter has its turn, now or within a time. Meanwhile it tells the queue when the waiter's
// caller falls silent, and when that caller is back.
func (m *Machine) awaitTurn(ctx context.Context, w *lockWaiter, within time.Duration) (bool, error) {
	var late <-chan time.Time
	if len(w.turn) == 0 {
		late = time.After(within)
	}
	for {
		isSilent, changed := port.Silence(ctx)
		if isSilent != w.isSilent { // Only this goroutine changes the field.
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

// Wait implements [api.LocksServer].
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
	go func() { // It ends with the stream.
		for _, err := stream.Recv(); err == nil; _, err = stream.Recv() {
			m.inQueues(w.askAgain)
		}
	}()
	for within := time.Duration(0); ; within = turnTime {
		turn, err := m.awaitTurn(ctx, w, within)
		if err != nil {
			return err
		}
		m.inQueues(func() {
			if !turn && len(w.turn) == 0 { // Any turn is one that the client has let pass.
				w.endTurn()
			}
		})
		if err := stream.Send(&api.WaitResponse{Turn: turn}); err != nil {
			return err
		}
	}
}

// Acquire implements [api.LocksServer].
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

// createLock returns the token, or 0 if another has the lock. If the caller goes away meanwhile, it frees the lock.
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

// lockTransaction checks a request for a lock, and returns the write that takes the lock.
func lockTransaction(r *api.AcquireRequest) (*api.TransactRequest, error) {
	create := &api.TransactRequest{
		Conditions: []*api.Condition{{Key: r.GetKey()}},
		Changes:    []*api.Change{{Key: r.GetKey(), Value: r.GetValue(), TtlMs: r.GetTtlMs()}},
	}
	if r.GetTtlMs() <= 0 {
		return nil, apierror.New(protocol.BadRequest, "a lock needs a time to live")
	}
	if _, err := (operations.Transact{TransactRequest: create}).AppendCommand(nil); err != nil { // It would wait in vain.
		return nil, cmp.Or(operations.CheckWrittenKey(r.GetKey()), apierror.Of(err))
	}
	return create, nil
}
