package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// coordinationRelease has added transactions and keys that expire.
const coordinationRelease = 3

// Transact implements [api.CoordinationServer].
func (h *host) Transact(ctx context.Context, r *api.TransactRequest) (*api.TransactResponse, error) {
	answer, err := h.write(ctx, transactOperation{r})
	return answer.GetTransact(), err
}

type transactOperation struct{ *api.TransactRequest }

func (transactOperation) method() string { return api.Coordination_Transact_FullMethodName }

func (o transactOperation) check() (bytes int, err error) {
	for _, c := range o.GetConditions() {
		bytes, err = bytes+protocol.TransactionPartBytes+len(c.GetKey()), cmp.Or(err, checkKey(c.GetKey()))
	}
	for _, c := range o.GetChanges() {
		bytes += protocol.TransactionPartBytes + len(c.GetKey()) + len(c.GetValue())
		err = cmp.Or(err, checkWrittenKey(c.GetKey()))
	}
	if bytes > protocol.TransactionBytesMax {
		return 0, refuse(protocol.ValueTooLong,
			fmt.Sprintf("a transaction has at most %d bytes, not %d", protocol.TransactionBytesMax, bytes))
	}
	return bytes, err
}

func (o transactOperation) appendCommand(header []byte) ([]byte, error) {
	conditions, changes := make([]kv.Condition, len(o.GetConditions())), make([]kv.Change, len(o.GetChanges()))
	for i, c := range o.GetConditions() {
		conditions[i] = kv.Condition{Key: c.GetKey(), Revision: c.GetRevision()}
	}
	for i, c := range o.GetChanges() {
		const farBeyondMs = 1 << 40 // It is refused, and does not overflow.
		ttl := time.Duration(max(-farBeyondMs, min(c.GetTtlMs(), farBeyondMs))) * time.Millisecond
		if c.GetTtlMs() == -1 {
			ttl = kv.Forever
		}
		changes[i] = kv.Change{Key: c.GetKey(), Value: c.GetValue(), Delete: c.GetDelete(), TTL: ttl}
	}
	command, err := kv.AppendTransaction(header, conditions, changes)
	if err != nil && !errors.As(err, new(*kv.ValueSizeError)) {
		return nil, refuse(protocol.BadRequest, strings.TrimPrefix(err.Error(), "kv: "))
	}
	return command, err
}

func (transactOperation) answer(response []byte) (*api.Answer, error) {
	applied, number, err := outcomeOf(response)
	answer := &api.TransactResponse{Applied: true, Revision: number}
	if !applied {
		answer = &api.TransactResponse{Failed: uint32(number)}
	}
	return &api.Answer{Response: &api.Answer_Transact{Transact: answer}}, err
}

// Renew implements [api.CoordinationServer].
func (h *host) Renew(ctx context.Context, r *api.RenewRequest) (*api.RenewResponse, error) {
	answer, err := h.write(ctx, renewOperation{r})
	return answer.GetRenew(), err
}

type renewOperation struct{ *api.RenewRequest }

func (renewOperation) method() string { return api.Coordination_Renew_FullMethodName }

func (o renewOperation) check() (int, error) { return len(o.GetKey()), checkWrittenKey(o.GetKey()) }

func (o renewOperation) appendCommand(header []byte) ([]byte, error) {
	return kv.AppendRenew(header, o.GetKey(), o.GetRevision())
}

func (renewOperation) answer(response []byte) (*api.Answer, error) {
	renewed, revision, err := outcomeOf(response)
	return &api.Answer{Response: &api.Answer_Renew{Renew: &api.RenewResponse{Renewed: renewed, Revision: revision}}}, err
}
