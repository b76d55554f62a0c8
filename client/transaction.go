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

// A Condition is a requirement of a transaction, which holds if a key has a given revision. See [Client.Transact].
type Condition struct {
	// Key is the key to check.
	Key string
	// Revision is the [Item.Revision] that the key must have. If it is 0, the key must not exist.
	Revision uint64
}

// A Change is one write in a transaction: it stores a value under a key, or deletes the key. See [Client.Transact].
type Change struct {
	// Key is the key to change.
	Key string
	// Value is the value to store.
	Value []byte
	// Delete removes the key instead of storing a value. Value must then be empty, and TTL must be 0. Deleting a key
	// that does not exist is not an error.
	Delete bool
	// TTL is the key's time to live, between a second and a year. When it has passed, the cluster deletes the key,
	// unless the key was renewed with [Client.Renew]. If TTL is 0, the key keeps any expiry time that it has. If TTL is
	// [Forever], the key no longer expires.
	TTL time.Duration
}

// Forever is the value of [Change.TTL] that removes a key's time to live, so that the key no longer expires. It is the
// largest duration, and not 0 or a negative number, so that a computed TTL that has run out can't mean Forever by
// accident.
const Forever time.Duration = math.MaxInt64

// An Outcome is the result of [Client.Transact].
type Outcome struct {
	// Applied is true if all conditions held and the changes were made.
	Applied bool
	// Revision is the store's revision after the transaction, if Applied is true. Each change takes the next revision,
	// in the order of the changes, except that deleting a missing key takes none.
	Revision uint64
	// Failed is the index of the first condition that did not hold, if Applied is false.
	Failed int
}

// Transact atomically makes all changes if all conditions hold, and otherwise makes none. A failed condition is not an
// error, so check [Outcome.Applied] as well as the error. However often the client has to retry, the transaction is
// applied only once, and no read sees a part of it.
//
// A transaction may have up to 128 conditions and 128 changes, each change to a different key, and about 1 MiB of keys
// and values in total. Otherwise it fails with the reason BAD_REQUEST or VALUE_TOO_LONG.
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

// transactRequest validates a transaction and builds its request. The client checks the limits itself, because an
// oversized request would end the pipeline, and with it the requests of other callers.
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
			return nil, badTTL(c.TTL)
		}
		request.Changes = append(request.Changes, change)
	}
	if err == nil && bytes > protocol.TransactionBytesMax {
		err = invalid(protocol.ValueTooLong, "a transaction has at most %d bytes, not %d", protocol.TransactionBytesMax, bytes)
	}
	return request, err
}

func badTTL(ttl time.Duration) error {
	message := fmt.Sprintf("a TTL must be from a second to a year, not %v", ttl)
	return &Error{Reason: protocol.BadRequest, code: codes.InvalidArgument, Message: message}
}

// Renew restarts a key's time to live, and reports whether it did so. A renewal does not change the key's revision, and
// watches do not report it.
//
// Renew returns false if the key does not exist, has no TTL, or has a revision other than the given one. Pass the
// revision 0 to renew the key whatever its revision.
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
