package client

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/outcome"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// lockStreamsMax is how many waiters of a client queue, and how many of its holders watch their keys. Each takes a
// stream, and a connection must have some left for requests. Further waiters poll, and further holders rely on renewals.
const lockStreamsMax = 1024

// Lock waits until it has created the key with the given name, and renews that until [Lock.Unlock]. If the holder dies,
// the lock is free after its time to live. Waiters are served in the order of their arrival, while the leader stays.
//
// The context limits only the wait. After an error the caller owns nothing, and Lock may take a second more to ensure
// that. If the outcome is still unknown then, the client frees the lock once the cluster answers.
//
// For an election, give the candidate's address as the value. Others find it with [Client.Get] or [Client.Mirror].
func (c *Client) Lock(ctx context.Context, name string, value []byte, ttl time.Duration) (*Lock, error) {
	if _, err := lockRequest(name, value, ttl); err != nil {
		return nil, err
	}
	w := lockWaiter{client: c, name: name, mayQueue: c.queued.Add(1) <= lockStreamsMax}
	defer c.queued.Add(-1)
	defer w.leave()
	for unknown := false; ; {
		var lock *Lock
		err := w.awaitTurn(ctx)
		if err == nil {
			lock, err = c.TryLock(ctx, name, value, ttl)
		}
		if err == nil {
			return lock, nil
		}
		if errors.Is(err, ErrLocked) && ctx.Err() == nil {
			continue
		}
		failure := errorOf(err)
		unknown = unknown || failure.Unknown
		if !isWorthReadingAgain(failure) && (failure.Reason != protocol.SessionEnded || failure.Err != nil) {
			failure.Unknown = unknown
			return nil, failure
		}
		if pause(ctx, retryPause) != nil {
			return nil, gaveUp(outcome.Cause(ctx), failure, unknown)
		}
	}
}

// A lockWaiter has a place in the leader's queue for a lock, if it can get one.
type lockWaiter struct {
	client      *Client
	name        string
	mayQueue    bool
	failedJoins int // in a row
	races       int // that it has entered without a place

	leader  *server
	over    route
	stream  api.Locks_WaitClient // nil: it has no place
	end     context.CancelFunc
	hasTurn bool
}

// awaitTurn returns when it is worth trying to create the key.
func (w *lockWaiter) awaitTurn(ctx context.Context) error {
	if w.stream != nil {
		w.ask()
	} else if err := w.join(ctx); err != nil {
		return err
	}
	if w.stream == nil {
		return w.awaitRelease(ctx)
	}
	for !w.hasTurn {
		if err := w.receive(ctx); err != nil {
			return w.lose(ctx, errorOf(err))
		}
	}
	return nil
}

// joinsMax is after how many attempts a waiter does without a place. Proxies refuse an unknown path with any code.
const joinsMax = 3

// join takes a place, unless a server before 0.9.0 or a proxy does not know the queues.
func (w *lockWaiter) join(ctx context.Context) (err error) {
	if !w.mayQueue {
		return nil
	}
	w.leader, err = w.findLeader(ctx)
	if err != nil {
		return err
	}
	open, end := context.WithCancel(ctx)
	defer time.AfterFunc(requestTimeout, end).Stop()
	w.over, w.end = w.leader.route(open), end
	w.stream, err = api.NewLocksClient(w.over).Wait(open)
	if err == nil {
		w.ask()
		err = w.receive(ctx)
	}
	if err == nil {
		w.failedJoins = 0
		return nil
	}
	w.failedJoins++
	if failure := errorOf(err); !failure.withoutReason() || !failure.permanent() && w.failedJoins < joinsMax {
		return w.lose(ctx, failure)
	}
	w.leave()
	return nil
}

// findLeader leaves the search to ordinary writes, which soon give up a silent server. Other requests wait for a
// search, among them the renewals of other locks.
func (w *lockWaiter) findLeader(ctx context.Context) (*server, error) {
	idle, err := w.client.session(ctx, "") // The turn would be too short for opening one.
	if err != nil {
		return nil, err
	}
	for w.client.sessions.put(idle); ; {
		if leader := w.client.servers.knownLeader(); leader != nil {
			return leader, nil
		}
		const noRevision = math.MaxUint64
		if _, err := w.client.change(ctx, "renew", renewQuestion(w.name, noRevision)); err != nil {
			failure := errorOf(err)
			failure.Unknown = false // It changes nothing.
			return nil, failure
		}
	}
}

// lose gives up a place whose stream has failed.
func (w *lockWaiter) lose(ctx context.Context, failure *Error) error {
	w.leave()
	if ctx.Err() != nil {
		if w.failedJoins == 0 {
			failure = &Error{Message: "it was not this waiter's turn yet"}
		}
		return gaveUp(outcome.Cause(ctx), failure, false)
	}
	switch {
	case failure.Reason == protocol.TimedOut || failure.Reason == protocol.Cancelled: // That is not the caller's limit.
		failure.retryDelay = retryPause
	case failure.overloaded():
		_ = pause(ctx, failure.retryDelay) // The next step reports the end.
	default:
		w.client.servers.attemptFailed(ctx, w.leader, false, failure)
	}
	failure.Unknown = false // A place has no effect.
	return failure
}

func (w *lockWaiter) ask() {
	w.hasTurn = false
	_ = w.stream.Send(&api.WaitRequest{Key: w.name}) // The next receive gets the error.
}

// waitHeartbeat is how often the leader answers a waiter.
const waitHeartbeat = time.Second

// receive gives up the place at a leader that has fallen silent, once something has proved better.
func (w *lockWaiter) receive(ctx context.Context) error {
	silence := stall{over: w.over, needsLeader: true}
	if named := w.leader.link().socket.Load().identity.Load(); named != nil && !w.leader.isBalanced.Load() {
		silence.id = named.id
	}
	defer silence.endOnBetterWay(ctx, waitHeartbeat, w.end)()
	response, err := w.stream.Recv()
	w.hasTurn = response.GetTurn()
	return err
}

func (w *lockWaiter) leave() {
	if w.end != nil {
		w.end()
	}
	w.stream = nil
}

// awaitRelease is the wait without a queue. It returns when the key was missing, or has changed. A waiter that has lost
// races first pauses, so that a release does not wake a crowd.
func (w *lockWaiter) awaitRelease(ctx context.Context) error {
	for {
		_ = pause(ctx, rand.N(1+min(time.Second, time.Duration(w.races)*10*retryPause))) // The read reports the end.
		w.races++
		switch revision, seen, err := w.client.revisionOf(ctx, w.name); {
		case revision == 0:
			return err
		case w.mayQueue:
			return w.client.awaitChange(ctx, w.name, seen)
		}
	}
}

// revisionOf returns that of a key or 0, and a page after which to watch it.
func (c *Client) revisionOf(ctx context.Context, key string) (uint64, Page, error) {
	page, err := c.Range(ctx, Range{Prefix: key, Limit: 1, KeysOnly: true})
	if len(page.Items) == 0 || page.Items[0].Key != key {
		return 0, page, err
	}
	return page.Items[0].Revision, page, nil
}
