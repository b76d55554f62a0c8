package requests

import (
	"cmp"
	"context"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/operations"
)

// A Hold keeps requests from a cluster while its owner fills the store. Nearly no server ever has one.
type Hold interface {
	// Applies reports whether the hold was made for this server's cluster.
	Applies() bool
	// Refusal returns why clients have to wait, or nil.
	Refusal() error
}

// SetHold has admission ask a hold from now on.
func (h *Handler) SetHold(hold Hold) { h.hold.Store(&hold) }

// ownHold returns the hold of this cluster, or nil.
func (h *Handler) ownHold() Hold {
	if hold := h.hold.Load(); hold != nil && (*hold).Applies() {
		return *hold
	}
	return nil
}

func (h *Handler) checkHold(d *demand) error {
	hold := h.ownHold()
	if hold == nil || d.ignoresHold {
		return nil
	}
	if err := hold.Refusal(); err != nil {
		return apierror.New(protocol.Restoring, err.Error())
	}
	if d.write != nil && d.write.GetSession() != nil && !IsEncoded(d.write.GetSession().GetId()) {
		// A cluster with a hold assigns no such numbers. This one is of the cluster that its data came from.
		return noSuchSession(d.write.GetSession())
	}
	return nil
}

// admitWhenCurrent may ask twice, because a server that lags behind may not know yet that a hold has ended.
func (h *Handler) admitWhenCurrent(ctx context.Context, d demand) error {
	_, noCluster := h.Cluster(ctx)
	d.invalid = cmp.Or(d.invalid, noCluster)
	err := h.admit(&d)
	if err == nil {
		return nil
	}
	if reason, _ := errorinfo.Reason(err); reason != protocol.Restoring {
		return err
	}
	if err := h.ReadMachine(ctx, api.Freshness_LINEARIZABLE, 0, func() {}); err != nil {
		return err
	}
	return h.admit(&d)
}

// RefusalOfClients returns what a client would be told now, or nil. It records no refusal.
func (h *Handler) RefusalOfClients(ctx context.Context) error {
	return h.admitWhenCurrent(ctx, demand{})
}

// WriteDespiteHold replicates a write of the hold's owner, if the server leads in a term.
func (h *Handler) WriteDespiteHold(ctx context.Context, w operations.Write, term raft.Term) (*api.Answer, error) {
	d := demandOf(w, sessionCodec{})
	d.ignoresHold = true
	response, err := h.propose(ctx, d, term)
	if err != nil {
		return nil, err
	}
	return answerOf(w, response)
}
