package requests

import (
	"context"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/service/internal/operations"
)

// Put implements [api.KeyValueServer].
func (h *Handler) Put(ctx context.Context, r *api.PutRequest) (*api.PutResponse, error) {
	answer, err := h.write(ctx, operations.Put{PutRequest: r})
	return answer.GetPut(), err
}

// Delete implements [api.KeyValueServer].
func (h *Handler) Delete(ctx context.Context, r *api.DeleteRequest) (*api.DeleteResponse, error) {
	answer, err := h.write(ctx, operations.Delete{DeleteRequest: r})
	return answer.GetDelete(), err
}

// CompareAndSwap implements [api.KeyValueServer].
func (h *Handler) CompareAndSwap(ctx context.Context, r *api.CompareAndSwapRequest) (*api.CompareAndSwapResponse, error) {
	answer, err := h.write(ctx, operations.Swap{CompareAndSwapRequest: r})
	return answer.GetCompareAndSwap(), err
}

// Get implements [api.KeyValueServer].
func (h *Handler) Get(ctx context.Context, r *api.GetRequest) (*api.GetResponse, error) {
	answer, err := h.read(ctx, operations.Get{GetRequest: r})
	return answer.GetGet(), err
}

// Range implements [api.KeyValueServer].
func (h *Handler) Range(ctx context.Context, r *api.RangeRequest) (*api.RangeResponse, error) {
	answer, err := h.read(ctx, operations.Range{RangeRequest: r})
	return answer.GetRange(), err
}

// Transact implements [api.CoordinationServer].
func (h *Handler) Transact(ctx context.Context, r *api.TransactRequest) (*api.TransactResponse, error) {
	answer, err := h.write(ctx, operations.Transact{TransactRequest: r})
	return answer.GetTransact(), err
}

// Renew implements [api.CoordinationServer].
func (h *Handler) Renew(ctx context.Context, r *api.RenewRequest) (*api.RenewResponse, error) {
	answer, err := h.write(ctx, operations.Renew{RenewRequest: r})
	return answer.GetRenew(), err
}

// Apply implements [api.MachineServer].
func (h *Handler) Apply(ctx context.Context, r *api.ApplyRequest) (*api.ApplyResponse, error) {
	answer, err := h.write(ctx, operations.Apply{ApplyRequest: r})
	return answer.GetApply(), err
}

// Query implements [api.MachineServer].
func (h *Handler) Query(ctx context.Context, r *api.QueryRequest) (*api.QueryResponse, error) {
	return h.Ask(ctx, r, func() {})
}
