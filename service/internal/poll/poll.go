// Package poll lets a request wait until the cluster has reached some state, by checking that state repeatedly.
//
// A request that waits has often begun a change already, and that change may still complete. So if the context ends
// during a pause, the error has the reason OUTCOME_UNKNOWN.
package poll

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// Interval is how long [Until] and [Status] pause between two checks.
const Interval = 20 * time.Millisecond

// Pause waits for a duration, and returns nil. If the context ends first, it returns an OUTCOME_UNKNOWN error for the
// client.
func Pause(ctx context.Context, duration time.Duration) error {
	select {
	case <-ctx.Done():
		return apierror.Of(&server.Error{Unknown: true, Err: ctx.Err()})
	case <-time.After(duration):
		return nil
	}
}

// Until calls step at once, and again after each [Interval], until step reports that it is done or returns an error.
// Until returns that error, or the error of [Pause] if the context ends first.
func Until(ctx context.Context, step func() (done bool, err error)) error {
	for {
		if done, err := step(); done || err != nil {
			return err
		}
		if err := Pause(ctx, Interval); err != nil {
			return err
		}
	}
}

// Status is like [Until], but passes the server's present status to each call of step. It also fails if the status
// can't be read. It returns the result of the last attempt to read the status.
func Status(ctx context.Context, of *server.Server, step func(*server.Status) (bool, error)) (server.Status, error) {
	var status server.Status
	err := Until(ctx, func() (done bool, err error) {
		status, err = of.Status(ctx)
		if err != nil {
			return false, apierror.Of(err)
		}
		return step(&status)
	})
	return status, err
}

// AwaitChange pauses before a retry, until the channel changed is closed or the duration longest has passed. Callers
// pass the channel that announces a new leader, so that they retry at once after an election. AwaitChange returns false
// if the context has ended.
func AwaitChange(ctx context.Context, changed <-chan struct{}, longest time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-changed:
	case <-time.After(longest):
	}
	return ctx.Err() == nil
}
