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

// A Hold keeps clients out of a new cluster while the hold's owner fills the store, so that they don't find keys
// missing. Admission refuses their requests with RESTORING. Only a restore that puts its keys one by one sets a hold
// (see package keyrestore), so few servers ever have one. The methods must be safe for concurrent use.
type Hold interface {
	// Applies reports whether the hold was made for this server's cluster. Otherwise the hold is ignored.
	Applies() bool
	// Refusal returns why clients have to wait, or nil if they may use the cluster.
	Refusal() error
}

// SetHold makes admission consult a hold from now on, in place of any earlier hold.
func (h *Handler) SetHold(hold Hold) { h.hold.Store(&hold) }

// ownHold returns the hold that applies to this server's cluster, or nil.
func (h *Handler) ownHold() Hold {
	if hold := h.hold.Load(); hold != nil && (*hold).Applies() {
		return *hold
	}
	return nil
}

// checkHold returns why the hold keeps a request out, or nil. Even after the hold has ended, it refuses sessions with
// unencoded IDs.
func (h *Handler) checkHold(d *demand) error {
	hold := h.ownHold()
	if hold == nil || d.ignoresHold {
		return nil
	}
	if err := hold.Refusal(); err != nil {
		return apierror.New(protocol.Restoring, err.Error())
	}
	if d.write != nil && d.write.GetSession() != nil && !IsEncoded(d.write.GetSession().GetId()) {
		// A cluster with a hold assigns only encoded IDs, so this session belongs to the cluster that the data came
		// from.
		return noSuchSession(d.write.GetSession())
	}
	return nil
}

// admitWhenCurrent is like admit, but also refuses the request if the server has no cluster. If a hold refuses the
// request, it waits for a linearizable read and checks again, because a server that lags behind may not know yet that
// the hold has ended.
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

// RefusalOfClients returns the error that any request would get now because the server has no cluster or has a [Hold],
// or nil. Unlike [Handler.AdmitCall], it does not record the refusal in the flight recorder.
func (h *Handler) RefusalOfClients(ctx context.Context) error {
	return h.admitWhenCurrent(ctx, demand{})
}

// WriteDespiteHold replicates a write for the owner of the [Hold], and returns the response. All other checks of
// admission still apply. If term is not 0, the write is refused unless the server leads in that term.
func (h *Handler) WriteDespiteHold(ctx context.Context, w operations.Write, term raft.Term) (*api.Answer, error) {
	d := demandOf(w, sessionCodec{})
	d.ignoresHold = true
	response, err := h.propose(ctx, d, term)
	if err != nil {
		return nil, err
	}
	return answerOf(w, response)
}
