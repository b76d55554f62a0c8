package operations

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// Transact is the [Write] that makes several changes atomically, if all of its conditions hold.
type Transact struct{ *api.TransactRequest }

// Method implements [Operation].
func (Transact) Method() string { return api.Coordination_Transact_FullMethodName }

// Check implements [Write].
func (o Transact) Check() (bytes int, err error) {
	for _, c := range o.GetConditions() {
		bytes, err = bytes+protocol.TransactionPartBytes+len(c.GetKey()), cmp.Or(err, checkKey(c.GetKey()))
	}
	for _, c := range o.GetChanges() {
		bytes += protocol.TransactionPartBytes + len(c.GetKey()) + len(c.GetValue())
		err = cmp.Or(err, CheckWrittenKey(c.GetKey()))
	}
	if bytes > protocol.TransactionBytesMax {
		return 0, apierror.New(protocol.ValueTooLong,
			fmt.Sprintf("a transaction has at most %d bytes, not %d", protocol.TransactionBytesMax, bytes))
	}
	return bytes, err
}

// AppendCommand implements [Write].
func (o Transact) AppendCommand(header []byte) ([]byte, error) {
	conditions, changes := make([]kv.Condition, len(o.GetConditions())), make([]kv.Change, len(o.GetChanges()))
	for i, c := range o.GetConditions() {
		conditions[i] = kv.Condition{Key: c.GetKey(), Revision: c.GetRevision()}
	}
	for i, c := range o.GetChanges() {
		// A TTL is clamped to a value that is still refused as out of range, but does not overflow a Duration.
		const farBeyondMs = 1 << 40
		ttl := time.Duration(max(-farBeyondMs, min(c.GetTtlMs(), farBeyondMs))) * time.Millisecond
		if c.GetTtlMs() == -1 {
			ttl = kv.Forever
		}
		changes[i] = kv.Change{Key: c.GetKey(), Value: c.GetValue(), Delete: c.GetDelete(), TTL: ttl}
	}
	command, err := kv.AppendTransaction(header, conditions, changes)
	if err != nil && !errors.As(err, new(*kv.ValueSizeError)) {
		return nil, apierror.New(protocol.BadRequest, strings.TrimPrefix(err.Error(), "kv: "))
	}
	return command, err
}

// Answer implements [Write].
func (Transact) Answer(response []byte) (*api.Answer, error) {
	applied, number, err := outcomeOf(response)
	answer := &api.TransactResponse{Applied: true, Revision: number}
	if !applied {
		answer = &api.TransactResponse{Failed: uint32(number)}
	}
	return &api.Answer{Response: &api.Answer_Transact{Transact: answer}}, err
}

// Renew is the [Write] that restarts the TTL of a key.
type Renew struct{ *api.RenewRequest }

// Method implements [Operation].
func (Renew) Method() string { return api.Coordination_Renew_FullMethodName }

// Check implements [Write].
func (o Renew) Check() (int, error) { return len(o.GetKey()), CheckWrittenKey(o.GetKey()) }

// AppendCommand implements [Write].
func (o Renew) AppendCommand(header []byte) ([]byte, error) {
	return kv.AppendRenew(header, o.GetKey(), o.GetRevision())
}

// Answer implements [Write].
func (Renew) Answer(response []byte) (*api.Answer, error) {
	renewed, revision, err := outcomeOf(response)
	return &api.Answer{Response: &api.Answer_Renew{Renew: &api.RenewResponse{Renewed: renewed, Revision: revision}}}, err
}
