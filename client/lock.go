package client

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// ErrLockLost is the cause of a lock's context if that has ended before Unlock.
var ErrLockLost = errors.New("driftless: the lock is lost")

// A Lock is a key that expires, and that its holder renews. A holder may be paused at any moment, and continue when
// another has the lock. So make each write depend on [Lock.Held], or give [Lock.Token] to what you write to.
type Lock struct {
	client  *Client
	name    string
	token   uint64
	ttl     time.Duration
	cluster uint64

	context context.Context
	end     context.CancelCauseFunc
	renewed atomic.Pointer[moment] // when the last successful request was sent
}

// The holder trusts its lock for three fifths of the time to live, counted from when it sent its last successful
// request. The rest is for clocks that drift, and for stopping its work. It renews after each fifth.
const (
	trustedShares = 3
	ttlShares     = 5
)

// start keeps a lock that was just acquired.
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

// TimeLeft returns after how long [Lock.Context] ends at the latest, unless a renewal succeeds. It is for work that
// needs a deadline in advance, such as that of another process.
func (l *Lock) TimeLeft() time.Duration {
	return l.ttl/ttlShares*trustedShares - l.renewed.Load().age()
}

// awaitEnd ends the context once the lock is no longer trusted, and within a second after the system resumes.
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
		case err != nil && errorOf(err).Reason == protocol.NotAllowed: // The rules may be corrected in time.
			_ = pause(l.context, min(time.Second, l.ttl/ttlShares))
		case err != nil:
		case !held:
			l.end(ErrLockLost)
		default:
			l.renewed.Store(&sent)
		}
	}
}

// send returns neither an answer nor an error if the lock's cluster was replaced. There its token may be another's.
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

// watchKey ends the context as soon as the key is deleted, overwritten or restored.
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

// Token is higher than that of every earlier holder, also after a restore onto empty servers. It is the key's revision.
func (l *Lock) Token() uint64 { return l.token }

// Held is the condition that this is still the holder. Don't overwrite the lock's key: that loses the lock.
func (l *Lock) Held() Condition { return Condition{Key: l.name, Revision: l.token} }

// Context ends with Unlock, with the client, or with [ErrLockLost]: before the key can expire, and as soon as the
// client learns that another has deleted or overwritten it.
func (l *Lock) Context() context.Context { return lockContext{l.context, l} }

// A lockContext reads the clock itself, because after a pause the holder may run before the timer does.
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

// Unlock ends the lock's context, and frees the lock unless another has it by now. After an error, it expires.
// If ctx has ended already, as it often has by the time of a deferred call, Unlock still tries for a second.
func (l *Lock) Unlock(ctx context.Context) error {
	l.end(nil)
	if ctx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
	}
	return l.release(ctx)
}
