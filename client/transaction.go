package client

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// A Condition holds if a key's item has a revision, or if there is no item and the revision is 0.
type Condition struct {
	Key      string
	Revision uint64
}

// A Change stores a value, or deletes a key.
type Change struct {
	Key    string
	Value  []byte
	Delete bool
	// TTL lets the key expire after a second to a year, unless it is renewed. With 0 the key keeps any deadline that it
	// has, and with [Forever] it loses that.
	TTL time.Duration
}

// Forever is the time to live of a key that no longer expires. No subtraction of times gives it by accident.
const Forever time.Duration = math.MaxInt64

// An Outcome says what a transaction has done.
type Outcome struct {
	Applied bool
	// Revision is the store's after the transaction, if that was applied. Each change takes one, in their order.
	Revision uint64
	// Failed is the index of the first condition that does not hold, if it was not.
	Failed int
}

// Transact makes all changes if all conditions hold, and otherwise none. It is applied exactly once, and no read sees
// a part of it. It may have 128 conditions, 128 changes of different keys, and about 1 MiB in all.
func (c *Client) Transact(ctx context.Context, conditions []Condition, changes ...Change) (Outcome, error) {
	request, err := transactRequest(conditions, changes)
	if err != nil {
		return Outcome{}, err
	}
	revision := uint64(0)
	for _, condition := range conditions {
		revision = max(revision, condition.Revision)
	}
	answer, err := c.changeIf(ctx, "transact", revision, transactQuestion(request))
	done := answer.GetTransact()
	return Outcome{Applied: done.GetApplied(), Revision: done.GetRevision(), Failed: int(done.GetFailed())}, err
}

func transactQuestion(request *api.TransactRequest) func(*api.Session) *api.Question {
	return func(s *api.Session) *api.Question {
		return &api.Question{Request: &api.Question_Transact{
			Transact: &api.TransactRequest{Conditions: request.GetConditions(), Changes: request.GetChanges(), Session: s},
		}}
	}
}

// transactRequest refuses what would end the pipeline, and with it the requests of other callers.
func transactRequest(conditions []Condition, changes []Change) (request *api.TransactRequest, err error) {
	invalid := func(reason, format string, values ...any) error {
		return &Error{Reason: reason, code: codes.InvalidArgument, Message: fmt.Sprintf(format, values...)}
	}
	if max(len(conditions), len(changes)) > protocol.TransactionPartsMax {
		return nil, invalid(protocol.BadRequest, "a transaction has at most %d conditions and as many changes, not %d and %d",
			protocol.TransactionPartsMax, len(conditions), len(changes))
	}
	request, bytes := &api.TransactRequest{}, protocol.TransactionPartBytes*(len(conditions)+len(changes))
	for _, c := range conditions {
		bytes, err = bytes+len(c.Key), cmp.Or(err, checkItem(c.Key, nil))
		request.Conditions = append(request.Conditions, &api.Condition{Key: c.Key, Revision: c.Revision})
	}
	for _, c := range changes {
		bytes, err = bytes+len(c.Key)+len(c.Value), cmp.Or(err, checkItem(c.Key, c.Value))
		change := &api.Change{Key: c.Key, Value: c.Value, Delete: c.Delete, TtlMs: (c.TTL + time.Millisecond - 1).Milliseconds()}
		if c.TTL == Forever {
			change.TtlMs = -1
		} else if c.TTL != 0 && (c.TTL < protocol.MinTTL || c.TTL > protocol.MaxTTL) {
			return nil, invalid(protocol.BadRequest, "a TTL must be from a second to a year, not %v", c.TTL)
		}
		request.Changes = append(request.Changes, change)
	}
	if err == nil && bytes > protocol.TransactionBytesMax {
		err = invalid(protocol.ValueTooLong, "a transaction has at most %d bytes, not %d", protocol.TransactionBytesMax, bytes)
	}
	return request, err
}

// Renew gives a key its whole time to live again, without a new revision or an event. It reports false if the key is
// missing, does not expire, or has another revision. With 0, any revision will do.
func (c *Client) Renew(ctx context.Context, key string, revision uint64) (bool, error) {
	if err := checkItem(key, nil); err != nil {
		return false, err
	}
	answer, err := c.changeIf(ctx, "renew", revision, renewQuestion(key, revision))
	return answer.GetRenew().GetRenewed(), err
}

func renewQuestion(key string, revision uint64) func(*api.Session) *api.Question {
	return func(s *api.Session) *api.Question {
		return &api.Question{Request: &api.Question_Renew{Renew: &api.RenewRequest{Key: key, Revision: revision, Session: s}}}
	}
}
