package client

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/outcome"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// lockStreamsMax is how many waiters of a client queue, and how many of its holders watch their keys. Each takes a
// stream, and a connection must have some left for requests. Further waiters race, and further holders rely on renewals.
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
	client   *Client
	name     string
	mayQueue bool

	leader  *server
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
		return w.client.awaitRelease(ctx, w.name)
	}
	for !w.hasTurn {
		if err := w.receive(); err != nil {
			if w.leave(); ctx.Err() != nil {
				return gaveUp(outcome.Cause(ctx), &Error{Message: "another has the lock"}, false)
			}
			w.client.servers.attemptFailed(ctx, w.leader, false, errorOf(err))
			return &Error{Message: errorOf(err).Message, code: codes.Unavailable}
		}
	}
	return nil
}

// join takes a place, unless a server before 0.9.0 or a proxy does not know the queues.
func (w *lockWaiter) join(ctx context.Context) error {
	if !w.mayQueue {
		return nil
	}
	// This finds the cluster, and spares the turn the time for opening a session.
	idle, err := w.client.session(ctx, "")
	if err != nil {
		return err
	}
	w.client.sessions.put(idle)
	_, err = w.client.retryAtLeader(ctx, func(s *server) (*api.Answer, error) { return nil, w.joinAt(ctx, s) })
	if err != nil && err.code != codes.Unimplemented {
		err.Unknown = false // A place has no effect.
		return err
	}
	return nil
}

func (w *lockWaiter) joinAt(ctx context.Context, s *server) (err error) {
	ctx, w.end = context.WithCancel(ctx)
	defer time.AfterFunc(requestTimeout, w.end).Stop()
	if w.stream, err = api.NewLocksClient(s).Wait(ctx); err == nil {
		w.ask()
		err = w.receive()
	}
	if w.leader = s; err == nil {
		return nil
	}
	w.leave()
	failure := errorOf(err)
	if failure.withoutReason() && (failure.code == codes.PermissionDenied || failure.code == codes.Unauthenticated) {
		failure.code = codes.Unimplemented
	}
	return failure
}

func (w *lockWaiter) ask() {
	w.hasTurn = false
	_ = w.stream.Send(&api.WaitRequest{Key: w.name}) // The next receive gets the error.
}

// receive gives up a leader that has fallen silent.
func (w *lockWaiter) receive() error {
	defer time.AfterFunc(requestTimeout, w.end).Stop()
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

// awaitRelease returns when a key was missing, or has changed.
func (c *Client) awaitRelease(ctx context.Context, key string) error {
	revision, seen, err := c.revisionOf(ctx, key)
	if revision == 0 {
		return err
	}
	return c.awaitChange(ctx, key, seen)
}

// revisionOf returns that of a key or 0, and a page after which to watch it.
func (c *Client) revisionOf(ctx context.Context, key string) (uint64, Page, error) {
	page, err := c.Range(ctx, Range{Prefix: key, Limit: 1, KeysOnly: true})
	if len(page.Items) == 0 || page.Items[0].Key != key {
		return 0, page, err
	}
	return page.Items[0].Revision, page, nil
}
