package requests

import (
	"context"
	"errors"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// read serves a read of the key-value store, from a view that has the read consistency which the request asks for.
func (h *Handler) read(ctx context.Context, r operations.Read) (*api.Answer, error) {
	view, err := h.ViewFor(ctx, r)
	if err != nil {
		return nil, err
	}
	cluster, err := h.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	return h.answerRead(r, view, cluster), nil
}

// answerRead looks up the result of a read in a view. For a Get of a key with a TTL, it adds the remaining time.
func (h *Handler) answerRead(r operations.Read, view kv.View, cluster uint64) *api.Answer {
	answer := r.Answer(view, cluster)
	if got := answer.GetGet(); got.GetItem().GetTtlMs() > 0 {
		got.RemainingMs = h.remainingMs(view, got.GetItem().GetKey())
	}
	return answer
}

// remainingMs returns the time until a key expires, or 0 if it has no TTL. The view alone can't tell, because it does
// not know how much time has passed since its last tick.
func (h *Handler) remainingMs(view kv.View, key string) uint64 {
	if view.TTL(key) == 0 {
		return 0
	}
	return uint64(h.keys.TimeLeft(view, key).Milliseconds())
}

// ViewFor validates and admits a read, and then returns a view of the key-value store that has the read consistency
// which the request asks for.
func (h *Handler) ViewFor(ctx context.Context, r operations.Read) (kv.View, error) {
	if err := h.AdmitCall(ctx, hosting.Store, r.Check()); err != nil {
		return kv.View{}, err
	}
	return h.View(ctx, r.GetFreshness(), r.GetStalenessMaxMs())
}

// View returns a view of the key-value store, after waiting as [Handler.ReadMachine] does. It bypasses admission, and
// must not be called if the server runs a custom state machine.
func (h *Handler) View(ctx context.Context, freshness api.Freshness, staleMs uint32) (kv.View, error) {
	var view kv.View
	err := h.ReadMachine(ctx, freshness, staleMs, func() { view = h.keys.View() })
	return view, err
}

// ReadMachine waits until the state machine is recent enough for a read consistency, and then calls read, to which the
// rules of [server.Server.Read] apply. If read is nil, it only waits. staleMs is the staleness bound of a stale read in
// milliseconds, or 0 for no bound. A lease read falls back to a linearizable read if this server is not the leader or
// has no lease. ReadMachine bypasses admission.
func (h *Handler) ReadMachine(ctx context.Context, freshness api.Freshness, staleMs uint32, read func()) error {
	_, err := h.Cluster(ctx)
	if err == nil {
		err = h.acquire(ctx)
	}
	if err != nil {
		return err
	}
	defer h.release()
	switch mode, staleness := ModeOf(freshness, staleMs); {
	case staleness > 0:
		err = h.server.ReadWithin(ctx, staleness, read)
	default:
		err = h.server.Read(ctx, mode, read)
	}
	var refused *server.Error
	if freshness == api.Freshness_LEASE && errors.As(err, &refused) &&
		(refused.Code == raft.NoLease || refused.Code == raft.NotLeader) {
		err = h.server.Read(ctx, raft.Linearizable, read)
	}
	return apierror.Of(err)
}

// ModeOf converts the read consistency of a request into the server's read mode and a staleness bound. The bound is 0
// unless the request is a stale read with a bound.
func ModeOf(freshness api.Freshness, staleMs uint32) (raft.ReadMode, time.Duration) {
	switch freshness {
	case api.Freshness_LEASE:
		return raft.Lease, 0
	case api.Freshness_STALE:
		return raft.Stale, time.Duration(staleMs) * time.Millisecond
	default:
		return raft.Linearizable, 0
	}
}
