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
var ErrLocked = errors.New("driftless: the lock is already held")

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
	// doubtUntil is when the last key expires that may have been left behind.
	doubtUntil time.Time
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

// end has all give up, and reports whether they are all undone.
func (a *acquisitions) end() (undone bool) {
	a.mutex.Lock()
	a.interrupt()
	a.mutex.Unlock()
	a.open.Wait()
	return time.Now().After(a.doubtUntil)
}

// doubt notes that a key with a time to live may have been left behind.
func (a *acquisitions) doubt(ttl time.Duration) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if until := time.Now().Add(ttl); until.After(a.doubtUntil) {
		a.doubtUntil = until
	}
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
		if errorOf(err).Unknown { // Its session has ended.
			c.acquisitions.doubt(ttl)
		}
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
			held, err = a.lock.renew(ctx)
			if err != nil {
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
	c.acquisitions.open.Go(func() {
		err := a.undo(c.servers.context)
		undone <- err
		if err != nil {
			c.acquisitions.doubt(a.lock.ttl)
		}
	})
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
	// An outage does not end an attempt. So these are refusals of a cluster that serves, and lets the key expire.
	refusals := 0
	mayPass := func() bool {
		refusals++
		return !isOfOtherCluster(err) && time.Duration(refusals)*undoingTime <= a.lock.ttl && pause(ctx, undoingTime) == nil
	}
	for a.creation.kept != nil {
		if err = a.create(ctx); a.creation.kept != nil && !mayPass() {
			return err
		}
	}
	for a.lock.token != 0 {
		if err = a.lock.release(ctx); err == nil || !mayPass() {
			break
		}
	}
	return err
}
