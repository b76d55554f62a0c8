// Package poll lets a request wait until the cluster has reached some state.
package poll

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
)

// Interval is how often a request checks whether the cluster has reached the state that it waits for.
const Interval = 20 * time.Millisecond

// Pause waits, or returns an error for the client if the context ends first.
func Pause(ctx context.Context, duration time.Duration) error {
	select {
	case <-ctx.Done():
		return apierror.Of(&server.Error{Unknown: true, Err: ctx.Err()})
	case <-time.After(duration):
		return nil
	}
}

// Until repeats a step until it is done or fails, or the context ends.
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

// Status is [Until] for a step that depends on the server's status. It returns the last status.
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

// AwaitChange pauses before another attempt, until the leader has changed or a time has passed. It returns false if the
// context ends first.
func AwaitChange(ctx context.Context, changed <-chan struct{}, longest time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-changed:
	case <-time.After(longest):
	}
	return ctx.Err() == nil
}
