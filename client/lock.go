package client

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// ErrLockLost means that the holder of a lock can no longer rely on it, because renewals have failed for too long, or
// because the lock's key was deleted or overwritten. It is the [context.Cause] of [Lock.Context] in these cases.
var ErrLockLost = errors.New("driftless: the lock is lost")

// A Lock is a distributed lock that this client has acquired with [Client.Lock] or [Client.TryLock]. It is a key with a
// time to live (TTL), which the client renews in the background until [Lock.Unlock]. Stop the protected work when
// [Lock.Context] is done. A Lock is safe for concurrent use.
//
// Timing alone can't protect your data, because a holder may be paused at any moment and continue when another client
// holds the lock. So make each write to the cluster conditional on [Lock.Held], and send [Lock.Token] with each write
// to another system. See docs/program/locks.md.
type Lock struct {
	client  *Client
	name    string
	token   uint64
	ttl     time.Duration
	cluster uint64

	context context.Context
	end     context.CancelCauseFunc
	renewed atomic.Pointer[moment] // It is when the last successful acquisition or renewal was sent.
}

// The holder trusts its lock for three fifths of the TTL, counted from when it sent its last successful request. The
// rest of the TTL is a margin for clock drift and for stopping the work. The holder renews the lock after each fifth.
const (
	trustedShares = 3
	ttlShares     = 5
)

// start begins to renew and monitor a lock that was just acquired. sent is when the successful request was sent.
func (l *Lock) start(sent moment) error {
	l.context, l.end = context.WithCancelCause(l.client.servers.context)
	l.renewed.Store(&sent)
	for _, task := range []func(){l.keep, l.awaitEnd, l.watchKey} {
		if !l.client.servers.start(task) {
			return gaveUp(ErrClosed, nil, true)
		}
	}
	return nil
}

// TimeLeft returns the time until [Lock.Context] is cancelled unless a renewal succeeds first. Use it for work that
// needs a deadline in advance, such as work in another process.
//
// The result is zero or negative once that time has passed. It does not show that the lock was released or its key was
// deleted, so check the context as well.
func (l *Lock) TimeLeft() time.Duration {
	return l.ttl/ttlShares*trustedShares - l.renewed.Load().age()
}

// awaitEnd cancels the lock's context once the lock is no longer trusted. It checks at least once a second, so that it
// soon notices when the computer has resumed from a suspend.
func (l *Lock) awaitEnd() {
	for l.Context().Err() == nil {
		_ = pause(l.context, min(l.TimeLeft(), time.Second))
	}
}

// keep renews the lock until it is lost or released.
func (l *Lock) keep() {
	for pause(l.context, max(retryPause, l.ttl/ttlShares-l.renewed.Load().age())) == nil {
		sent := thisMoment()
		switch held, err := l.renew(l.context); {
		case err != nil && errorOf(err).Reason == protocol.NotAllowed:
			// An operator may correct the access rules before the lock is lost.
			_ = pause(l.context, min(time.Second, l.ttl/ttlShares))
		case err != nil:
		case !held:
			l.end(ErrLockLost)
		default:
			l.renewed.Store(&sent)
		}
	}
}

// send sends a write that depends on the lock's token. If the lock's cluster was replaced, send returns neither a
// response nor an error, because in the new cluster the same token may belong to another holder.
func (l *Lock) send(ctx context.Context, name string, question func(*api.Session) *api.Question) (*api.Answer, error) {
	answer, err := l.client.send(ctx, &write{name: name, question: question, revision: l.token, cluster: l.cluster})
	if isOfOtherCluster(err) {
		return nil, nil
	}
	return answer, err
}

func isOfOtherCluster(err error) bool {
	return err != nil && errorOf(err).Reason == protocol.WrongCluster && errorOf(err).Err == nil
}

func (l *Lock) renew(ctx context.Context) (held bool, _ error) {
	answer, err := l.send(ctx, "renew", renewQuestion(l.name, l.token))
	return answer.GetRenew().GetRenewed(), err
}

func (l *Lock) release(ctx context.Context) error {
	request, err := transactRequest([]Condition{l.Held()}, []Change{{Key: l.name, Delete: true}})
	if err == nil {
		_, err = l.send(ctx, "transact", transactQuestion(request))
	}
	return err
}

// watchDelay spares a lock that is held only for a moment the cost of a watch.
const watchDelay = 20 * time.Millisecond

// watchKey cancels the lock's context as soon as the key is deleted, overwritten or restored.
func (l *Lock) watchKey() {
	c := l.client
	defer c.watched.Add(-1)
	if c.watched.Add(1) > lockStreamsMax || pause(l.context, watchDelay) != nil {
		return
	}
	seen := Page{Revision: l.token, Cluster: l.cluster}
	for c.awaitChange(l.context, l.name, seen) != nil {
		revision, now, err := c.revisionOf(l.context, l.name)
		if isOfOtherCluster(err) || err == nil && (revision != l.token || now.Cluster != l.cluster) {
			break
		}
		if err == nil {
			seen = now
		}
		if pause(l.context, 10*retryPause) != nil {
			return
		}
	}
	l.end(ErrLockLost)
}

// Token returns the lock's fencing token, which is the revision of its key. The token is higher than that of every
// earlier holder, even after the cluster was restored onto empty servers. Send it with each write to another system,
// which must reject writes with a lower token than the highest that it has seen.
func (l *Lock) Token() uint64 { return l.token }

// Held returns a condition for [Client.Transact] that holds only as long as the lock's key still belongs to this
// holder. Don't write to the lock's own key, because that changes its revision and so loses the lock.
func (l *Lock) Held() Condition { return Condition{Key: l.name, Revision: l.token} }

// Context returns a context that is cancelled when the holder must stop its work:
//
//   - Renewals have failed for too long: three fifths of the TTL have passed since the last successful request was
//     sent, so the key has not expired yet. The context's cause is [ErrLockLost].
//   - The client has learned that the key was deleted or overwritten. The cause is ErrLockLost too.
//   - [Lock.Unlock] or [Client.Close] was called.
//
// The context is independent of the one with which the lock was acquired. Its Err method reads the clock, so it reports
// the loss at once after the process was paused. A context that you derive from it does so only a moment later.
func (l *Lock) Context() context.Context { return lockContext{l.context, l} }

// A lockContext checks the clock in each call of Err, because after the process was paused, the holder's goroutine may
// run before the timer that cancels the context.
type lockContext struct {
	context.Context
	lock *Lock
}

// Err implements [context.Context].
func (c lockContext) Err() error {
	if c.lock.TimeLeft() <= 0 {
		c.lock.end(ErrLockLost)
	}
	return c.Context.Err()
}

// Unlock cancels the lock's context, stops the renewals, and releases the lock by deleting its key. If the lock has
// already expired or belongs to another holder, Unlock changes nothing and returns nil. If Unlock fails, the lock stays
// taken at most until it expires.
//
// If ctx is already done, as it often is by the time of a deferred call, Unlock still tries for one second.
func (l *Lock) Unlock(ctx context.Context) error {
	l.end(nil)
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
	}
	return l.release(ctx)
}
