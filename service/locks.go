package service

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

const (
	// turnTime is how long the others wait for a client that is told of its turn. It is also the longest silence of a
	// stream, so that a client can tell when its leader has failed.
	turnTime = time.Second
	// endlessWait stands for a wait without a limit.
	endlessWait = 100 * 365 * 24 * time.Hour
)

var errQueueEnded = refuse(protocol.LeaderChanged, "this server no longer leads: wait for the lock at the next leader")

// inQueues calls a function that may use the queues and their waiters.
func (m *storeMachine) inQueues(do func()) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	do()
}

// openQueues admits waiters during one term.
func (m *storeMachine) openQueues(termEnded <-chan struct{}) (closeQueues func()) {
	m.inQueues(func() { m.queues = lockQueues{termEnded: termEnded, byKey: map[string]*lockQueue{}} })
	return func() { m.inQueues(func() { m.queues = lockQueues{} }) }
}

// joinQueue returns a waiter, which the caller must take out of its queue again.
func (h *host) joinQueue(ctx context.Context, key string) (w *lockWaiter, _ error) {
	if err := h.awaitAdmission(ctx, demand{machine: hosting.Store, invalid: checkWrittenKey(key)}); err != nil {
		return nil, err
	}
	m := h.store()
	m.inQueues(func() {
		if m.queues.termEnded != nil && m.loading == nil {
			_, taken := m.store.View().Get(key)
			w = m.queues.join(key, taken)
		}
	})
	if w != nil {
		return w, nil
	}
	switch status, err := h.server.Status(ctx); {
	case err != nil:
		return nil, clientError(err)
	case status.Role != raft.Leader:
		return nil, notLeaderError(&status)
	}
	return nil, refuse(protocol.Busy, "the new leader has not applied its log yet")
}

func (m *storeMachine) leaveQueue(w *lockWaiter) { m.inQueues(func() { m.queues.leave(w) }) }

// noteRelease tells the queues of an admitted write, if that frees a lock.
func (h *host) noteRelease(w write) {
	if t, is := w.(transactOperation); is && len(t.GetChanges()) == 1 && t.GetChanges()[0].GetDelete() {
		m := h.store()
		m.inQueues(func() { m.queues.releasing(t.GetChanges()[0].GetKey()) })
	}
}

// awaitTurn reports whether a waiter has its turn, now or within a time.
func (w *lockWaiter) awaitTurn(ctx context.Context, within time.Duration) (bool, error) {
	var late <-chan time.Time
	if len(w.turn) == 0 {
		late = time.After(within)
	}
	select {
	case <-w.turn:
		return true, nil
	case <-late:
		return false, nil
	case <-w.termEnded:
		return false, errQueueEnded
	case <-ctx.Done():
		return false, clientError(&server.Error{Err: ctx.Err()})
	}
}

// Wait implements [api.LocksServer].
func (h *host) Wait(stream grpc.BidiStreamingServer[api.WaitRequest, api.WaitResponse]) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	w, err := h.joinQueue(stream.Context(), first.GetKey())
	if err != nil {
		return err
	}
	m := h.store()
	defer m.leaveQueue(w)
	go func() { // It ends with the stream.
		for _, err := stream.Recv(); err == nil; _, err = stream.Recv() {
			m.inQueues(w.askAgain)
		}
	}()
	for within := time.Duration(0); ; within = turnTime {
		turn, err := w.awaitTurn(stream.Context(), within)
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
func (h *host) Acquire(ctx context.Context, r *api.AcquireRequest) (*api.AcquireResponse, error) {
	begun, wait := time.Now(), endlessWait
	if r.WaitMs != nil && r.GetWaitMs() < uint64(wait.Milliseconds()) {
		wait = time.Duration(r.GetWaitMs()) * time.Millisecond
	}
	create := &api.TransactRequest{
		Conditions: []*api.Condition{{Key: r.GetKey()}},
		Changes:    []*api.Change{{Key: r.GetKey(), Value: r.GetValue(), TtlMs: r.GetTtlMs()}},
	}
	if r.GetTtlMs() <= 0 {
		return nil, refuse(protocol.BadRequest, "a lock needs a time to live")
	}
	if _, err := (transactOperation{create}).appendCommand(nil); err != nil { // It would wait in vain.
		return nil, cmp.Or(checkWrittenKey(r.GetKey()), clientError(err))
	}
	w, err := h.joinQueue(ctx, r.GetKey())
	if err != nil {
		return nil, err
	}
	defer h.store().leaveQueue(w)
	for ; ; h.store().inQueues(w.askAgain) {
		if turn, err := w.awaitTurn(ctx, wait-time.Since(begun)); !turn {
			return &api.AcquireResponse{}, err
		}
		waited := time.Since(begun)
		if token, err := h.createLock(ctx, create); token != 0 || err != nil {
			return &api.AcquireResponse{Revision: token, WaitedMs: uint64(waited.Milliseconds())}, err
		}
	}
}

// createLock returns the token, or 0 if another has the lock. If the caller goes away meanwhile, it frees the lock.
func (h *host) createLock(caller context.Context, create *api.TransactRequest) (uint64, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(caller), gatewayTimeout)
	defer cancel()
	done, err := h.Transact(ctx, create)
	if !done.GetApplied() || caller.Err() == nil {
		return done.GetRevision(), err
	}
	key := create.GetChanges()[0].GetKey()
	_, err = h.Transact(ctx, &api.TransactRequest{
		Conditions: []*api.Condition{{Key: key, Revision: done.GetRevision()}},
		Changes:    []*api.Change{{Key: key, Delete: true}},
	})
	return 0, clientError(&server.Error{Err: caller.Err(), Unknown: err != nil})
}
