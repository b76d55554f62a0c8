package client

import (
	"cmp"
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/driftless-raft/driftless/internal/protocol"
)

// ErrLocked says that another has the lock.
var ErrLocked = errors.New("driftless: another has the lock")

// ErrLockLost is the cause of a lock's context if that has ended before Unlock.
var ErrLockLost = errors.New("driftless: the lock is lost")

// A Lock is a key that expires, and that its holder renews. A holder may be paused at any moment, and continue when
// another has the lock. So make each write depend on [Lock.Held], or give [Lock.Token] to what you write to.
type Lock struct {
	client    *Client
	name      string
	token     uint64
	ttl       time.Duration
	contended bool

	context context.Context
	end     context.CancelCauseFunc
	until   atomic.Pointer[time.Time]
}

// The holder trusts its lock for three fifths of the time to live, counted from when it sent its last successful
// request. The rest is for clocks that drift, and for stopping its work. It renews after each fifth.
const (
	trustedShares = 3
	ttlShares     = 5
)

const lateAnswersMax = 3

var errTooSlowForLock = &Error{
	Reason: protocol.Busy, code: codes.Unavailable, Message: "the cluster answers too slowly for the lock's time to live",
}

// TryLock is [Client.Lock], but returns [ErrLocked] instead of waiting for another holder.
func (c *Client) TryLock(ctx context.Context, name string, value []byte, ttl time.Duration) (*Lock, error) {
	if ttl == 0 || ttl == Forever {
		return nil, &Error{Reason: protocol.BadRequest, code: codes.InvalidArgument, Message: "a lock needs a time to live"}
	}
	for {
		sent := time.Now()
		done, err := c.Transact(ctx, []Condition{{Key: name}}, Change{Key: name, Value: value, TTL: ttl})
		if err != nil || !done.Applied {
			return nil, cmp.Or(err, ErrLocked)
		}
		held := true
		for late := 1; held && time.Since(sent) > 2*ttl/ttlShares; late++ { // The key may have expired.
			if sent, err = time.Now(), errTooSlowForLock; late < lateAnswersMax {
				held, err = c.Renew(ctx, name, done.Revision)
			}
			if err != nil {
				return nil, err // The key expires.
			}
		}
		if held {
			l := &Lock{client: c, name: name, token: done.Revision, ttl: ttl}
			return l, l.start(sent)
		}
	}
}

// Lock waits until it has created the key with the given name, and renews that until [Lock.Unlock]. If the holder dies,
// the lock is free after its time to live. The context limits only the wait. Waiters are served in no certain order.
//
// For an election, give the candidate's address as the value. Others find it with [Client.Get] or [Client.Mirror].
func (c *Client) Lock(ctx context.Context, name string, value []byte, ttl time.Duration) (*Lock, error) {
	contended := false
	if last := c.handedOn.Load(); last != nil && last.name == name && time.Since(last.at) < headStart {
		contended = c.awaitRelease(ctx, name, Page{Revision: last.revision}, headStart) == nil
	}
	for losses := 0; ; losses++ {
		l, err := c.TryLock(ctx, name, value, ttl)
		if err == nil {
			l.contended = contended || losses > 0
			return l, nil
		}
		if errors.Is(err, ErrLocked) {
			err = c.awaitTurn(ctx, name, losses)
		}
		if err != nil && !isWorthReadingAgain(err) && errorOf(err).Reason != protocol.SessionEnded {
			return nil, err
		}
	}
}

// headStart is how long a client that has released a lock leaves it to those that have waited.
const headStart = 20 * time.Millisecond

type handover struct {
	name     string
	revision uint64
	at       time.Time
}

// awaitTurn returns when a lock was free. A waiter that has lost races for it first pauses, so that a release does not
// wake a crowd.
func (c *Client) awaitTurn(ctx context.Context, name string, losses int) error {
	if losses > 0 {
		_ = pause(ctx, rand.N(min(time.Second, 16*time.Millisecond<<min(2*losses, 8)))) // The read reports the end.
	}
	page, err := c.Range(ctx, Range{Prefix: name, Limit: 1, KeysOnly: true})
	if err != nil || len(page.Items) == 0 || page.Items[0].Key != name {
		return err
	}
	return c.awaitRelease(ctx, name, page, math.MaxInt64)
}

// awaitRelease waits for the deletion of a key. It gives up unless the key has some change in time.
func (c *Client) awaitRelease(ctx context.Context, name string, after Page, patience time.Duration) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	timer := time.AfterFunc(patience, cancel)
	defer timer.Stop()
	for event, err := range c.WatchAfter(ctx, name, after) {
		if err != nil || event.Key == name && event.Deleted {
			return err
		}
		if event.Key == name {
			timer.Stop()
		}
	}
	return nil
}

func (l *Lock) start(sent time.Time) error {
	l.context, l.end = context.WithCancelCause(l.client.servers.context)
	l.trust(sent)
	if !l.client.servers.start(func() { l.keep(sent) }) || !l.client.servers.start(l.awaitEnd) {
		return gaveUp(ErrClosed, nil, true)
	}
	return nil
}

func (l *Lock) trust(sent time.Time) { l.until.Store(new(sent.Add(l.ttl / ttlShares * trustedShares))) }

// timeLeft also asks the wall clock, because the other stands still while the system is suspended.
func (l *Lock) timeLeft() time.Duration {
	until := *l.until.Load()
	return min(time.Until(until), time.Until(until.Round(0)))
}

// awaitEnd ends the context once the lock is no longer trusted, and within a second after the system resumes.
func (l *Lock) awaitEnd() {
	for l.Context().Err() == nil {
		_ = pause(l.context, min(l.timeLeft(), time.Second))
	}
}

// keep renews the lock until it is lost or released.
func (l *Lock) keep(sent time.Time) {
	for pause(l.context, max(retryPause, time.Until(sent.Add(l.ttl/ttlShares)))) == nil {
		now := time.Now()
		switch held, err := l.client.Renew(l.context, l.name, l.token); {
		case err != nil:
		case !held:
			l.end(ErrLockLost)
		default:
			sent = now
			l.trust(sent)
		}
	}
}

// Token is higher than that of every earlier holder, also after a restore onto empty servers. It is the key's revision.
func (l *Lock) Token() uint64 { return l.token }

// Held is the condition that this is still the holder. Don't overwrite the lock's key: that loses the lock.
func (l *Lock) Held() Condition { return Condition{Key: l.name, Revision: l.token} }

// Context ends with Unlock, with the client, or with [ErrLockLost] before the key can expire.
func (l *Lock) Context() context.Context { return lockContext{l.context, l} }

// A lockContext reads the clock itself, because after a pause the holder may run before the timer does.
type lockContext struct {
	context.Context
	lock *Lock
}

// Err implements [context.Context].
func (c lockContext) Err() error {
	if c.lock.timeLeft() <= 0 {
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
	done, err := l.client.Transact(ctx, []Condition{l.Held()}, Change{Key: l.name, Delete: true})
	if done.Applied && l.contended {
		l.client.handedOn.Store(&handover{name: l.name, revision: done.Revision, at: time.Now()})
	}
	return err
}
