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

// read answers a read.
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

// answerRead adds what a view can't tell: how much time has passed since its last tick.
func (h *Handler) answerRead(r operations.Read, view kv.View, cluster uint64) *api.Answer {
	answer := r.Answer(view, cluster)
	if got := answer.GetGet(); got.GetItem().GetTtlMs() > 0 {
		got.RemainingMs = uint64(h.keys.TimeLeft(view, got.GetItem().GetKey()).Milliseconds())
	}
	return answer
}

// ViewFor checks a read, and waits for a state of the store that is fresh enough for it.
func (h *Handler) ViewFor(ctx context.Context, r operations.Read) (kv.View, error) {
	if err := h.AdmitCall(ctx, hosting.Store, r.Check()); err != nil {
		return kv.View{}, err
	}
	return h.View(ctx, r.GetFreshness(), r.GetStalenessMaxMs())
}

// View returns the store's state, once it has the given freshness.
func (h *Handler) View(ctx context.Context, freshness api.Freshness, staleMs uint32) (kv.View, error) {
	var view kv.View
	err := h.ReadMachine(ctx, freshness, staleMs, func() { view = h.keys.View() })
	return view, err
}

// ReadMachine calls a function in the server's goroutine, once the machine has the given freshness.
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

// ModeOf returns how the server has to read and, for a stale read, how old the state may be.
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
