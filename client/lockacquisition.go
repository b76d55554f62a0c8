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

// ErrLocked is returned by [Client.TryLock] if the lock is already held.
var ErrLocked = errors.New("driftless: the lock is already held")

const (
	// lateAnswersMax is after how many late responses an acquisition fails, because the cluster is too slow for the
	// TTL.
	lateAnswersMax = 3
	// A caller that has given up waits for up to undoingTime until its attempt is undone, and [Client.Close] waits for
	// up to closingTime.
	undoingTime = time.Second
	closingTime = 10 * time.Second
)

// acquisitions tracks the attempts to acquire a lock that may have created a key which no caller holds yet.
// [Client.Close] waits for these attempts, so that their locks don't stay taken until they expire.
type acquisitions struct {
	mutex     sync.Mutex
	closing   context.Context
	interrupt context.CancelFunc
	open      sync.WaitGroup
	// doubtUntil is when the last key that may have been left behind expires.
	doubtUntil time.Time
}

// begin registers an attempt, which must call open.Done when it ends. It returns false if the client is being closed.
func (a *acquisitions) begin() bool {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if a.closing.Err() != nil {
		return false
	}
	a.open.Add(1)
	return true
}

// end makes all attempts give up, waits for them, and reports whether it is certain that none has left a key behind.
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

// An acquisition is one attempt to acquire a lock.
type acquisition struct {
	lock     *Lock // Its token is set once the key is known to have been created.
	creation write
}

// lockRequest returns the transaction that creates a lock's key. It copies the value, because the request may outlive
// the caller's call while the attempt is being undone.
func lockRequest(name string, value []byte, ttl time.Duration) (*api.TransactRequest, error) {
	if ttl == 0 || ttl == Forever {
		return nil, &Error{Reason: protocol.BadRequest, code: codes.InvalidArgument, Message: "a lock needs a time to live"}
	}
	return transactRequest([]Condition{{Key: name}}, []Change{{Key: name, Value: slices.Clone(value), TTL: ttl}})
}

// TryLock is like [Client.Lock], but returns [ErrLocked] instead of waiting if the lock is already held. It bypasses
// the queue, so it takes a free lock even if other clients are waiting for that lock. Like any request, it blocks until
// the cluster responds or ctx is done.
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
		if errorOf(err).Unknown { // The write's session has ended, so its outcome can't be found out any more.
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
	a.lock.client.servers.noteRevision(a.lock.token) // A waiter's answer does not come through a pipeline.
	return err
}

func (a *acquisition) run(ctx context.Context) (err error) {
	for {
		sent := thisMoment()
		if err := a.create(ctx); a.lock.token == 0 {
			return cmp.Or(err, ErrLocked)
		}
		held := true
		// If the response was late, the key may have expired already. A timely renewal proves that it has not.
		for late := 1; held && sent.age() > 2*a.lock.ttl/ttlShares; late++ {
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

// giveUp undoes a failed attempt, and returns its error. If undoing takes long, it continues in the background, and the
// error reports an unknown outcome.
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

// undo releases the lock if the attempt has acquired it. A request that has been sent can't be taken back, so undo
// repeats the request in its session until it learns the outcome.
func (a *acquisition) undo(ctx context.Context) (err error) {
	// The requests below are retried through any outage, so an error means that a working cluster has rejected them.
	// Such a cluster lets the key expire, so there is no point in trying for longer than the TTL.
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
