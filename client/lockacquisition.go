package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// ErrLocked says that another has the lock.
var ErrLocked = errors.New("driftless: another has the lock")

const (
	lateAnswersMax = 3
	// A caller that has given up waits for undoingTime until it owns nothing, and [Client.Close] for closingTime.
	undoingTime = time.Second
	closingTime = 10 * time.Second
)

// acquisitions are the attempts that may have created a key which no caller holds yet.
type acquisitions struct {
	mutex     sync.Mutex
	closing   context.Context
	interrupt context.CancelFunc
	open      sync.WaitGroup
}

// begin returns false if the client is being closed.
func (a *acquisitions) begin() bool {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.closing.Err() != nil {
		return false
	}
	a.open.Add(1)
	return true
}

// end has all give up, and waits until they are undone.
func (a *acquisitions) end() {
	a.mutex.Lock()
	a.interrupt()
	a.mutex.Unlock()
	a.open.Wait()
}

// An acquisition is one attempt to get a lock.
type acquisition struct {
	lock     *Lock // with a token once the key is known to be created
	creation write
}

// lockRequest returns the transaction that creates a lock's key. It may outlive the call, so it has its own value.
func lockRequest(name string, value []byte, ttl time.Duration) (*api.TransactRequest, error) {
	if ttl == 0 || ttl == Forever {
		return nil, &Error{Reason: protocol.BadRequest, code: codes.InvalidArgument, Message: "a lock needs a time to live"}
	}
	return transactRequest([]Condition{{Key: name}}, []Change{{Key: name, Value: slices.Clone(value), TTL: ttl}})
}

// TryLock is [Client.Lock], but returns [ErrLocked] instead of waiting for another holder. It takes a free lock even if
// others wait for it.
func (c *Client) TryLock(ctx context.Context, name string, value []byte, ttl time.Duration) (*Lock, error) {
	request, err := lockRequest(name, value, ttl)
	if err != nil {
		return nil, err
	}
	if !c.acquisitions.begin() {
		return nil, gaveUp(ErrClosed, nil, false)
	}
	defer c.acquisitions.open.Done()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(c.acquisitions.closing, func() { cancel(ErrClosed) })()

	a := acquisition{
		lock:     &Lock{client: c, name: name, ttl: ttl},
		creation: write{name: "transact", question: transactQuestion(request), resumable: true},
	}
	switch err := a.run(ctx); {
	case err == nil:
		return a.lock, nil
	case a.lock.token == 0 && a.creation.kept == nil:
		return nil, err
	default:
		return nil, a.giveUp(errorOf(err))
	}
}

func (a *acquisition) create(ctx context.Context) error {
	answer, err := a.lock.client.send(ctx, &a.creation)
	a.lock.token, a.lock.cluster = answer.GetTransact().GetRevision(), a.creation.cluster
	return err
}

func (a *acquisition) run(ctx context.Context) (err error) {
	for {
		sent := thisMoment()
		if err := a.create(ctx); a.lock.token == 0 {
			return cmp.Or(err, ErrLocked)
		}
		held := true
		for late := 1; held && sent.age() > 2*a.lock.ttl/ttlShares; late++ { // The key may have expired.
			if late == lateAnswersMax {
				const text = "the cluster answers too slowly for the lock's time to live"
				return &Error{Reason: protocol.Busy, code: codes.Unavailable, Message: text}
			}
			sent = thisMoment()
			if held, err = a.lock.renew(ctx); err != nil {
				return err
			}
		}
		if held {
			return a.lock.start(sent)
		}
	}
}

// giveUp undoes the attempt, in the background if that takes long. Until then its outcome is unknown.
func (a *acquisition) giveUp(failure *Error) error {
	c, undone := a.lock.client, make(chan error, 1)
	c.acquisitions.open.Go(func() { undone <- a.undo(c.servers.context) })
	select {
	case err := <-undone:
		failure.Unknown = err != nil
	case <-time.After(undoingTime):
		failure.Unknown = true
	}
	return failure
}

// undo frees the lock if the attempt has got it. A request that is under way can't be taken back, so it is repeated
// until its session tells the outcome.
func (a *acquisition) undo(ctx context.Context) (err error) {
	for a.creation.kept != nil {
		if err = a.create(ctx); a.creation.kept != nil && pause(ctx, undoingTime) != nil {
			return err
		}
	}
	for a.lock.token != 0 {
		if err = a.lock.release(ctx); err == nil || pause(ctx, undoingTime) != nil {
			break
		}
	}
	return err
}
