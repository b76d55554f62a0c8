package store

import (
	"cmp"
	"context"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// Absent is the [API] of a server that runs a custom state machine, and so has no key-value store. It refuses every
// request with WRONG_MACHINE, unless it first finds that a lock request is invalid, or that a watch has reached a
// server without a cluster.
type Absent struct{ Requests *requests.Handler }

var errAbsent = requests.CheckMachine(hosting.Store, hosting.Custom)

// Watch implements [API].
func (a Absent) Watch(r *api.WatchRequest, stream api.KeyValue_WatchServer) error {
	_, err := a.FirstRevision(stream.Context(), r)
	return err
}

// List implements [API].
func (Absent) List(*api.RangeRequest, api.Coordination_ListServer) error { return errAbsent }

// Wait implements [API].
func (Absent) Wait(stream api.Locks_WaitServer) error {
	_, err := stream.Recv()
	return cmp.Or(err, errAbsent)
}

// Acquire implements [API].
func (Absent) Acquire(_ context.Context, r *api.AcquireRequest) (*api.AcquireResponse, error) {
	_, err := lockTransaction(r)
	return nil, cmp.Or(err, errAbsent)
}

// FirstRevision implements [API].
func (a Absent) FirstRevision(ctx context.Context, _ *api.WatchRequest) (uint64, error) {
	_, err := a.Requests.Cluster(ctx)
	return 0, cmp.Or(err, errAbsent)
}

// SendChanges implements [API].
func (Absent) SendChanges(context.Context, *api.WatchRequest, bool, func(*api.WatchResponse) error) error {
	return errAbsent
}

// SendPages implements [API].
func (Absent) SendPages(kv.View, *api.RangeRequest, func(*api.RangeResponse) error) error {
	return errAbsent
}
