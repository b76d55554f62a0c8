package service

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/server"
)

// pollInterval is how often a request checks whether the cluster has reached the state that it waits for.
const pollInterval = 20 * time.Millisecond

// pause waits, or returns an error for the client if the context ends first.
func pause(ctx context.Context, duration time.Duration) error {
	select {
	case <-ctx.Done():
		return clientError(&server.Error{Unknown: true, Err: ctx.Err()})
	case <-time.After(duration):
		return nil
	}
}

// poll repeats a step until it is done or fails, or the context ends.
func poll(ctx context.Context, step func() (done bool, err error)) error {
	for {
		if done, err := step(); done || err != nil {
			return err
		}
		if err := pause(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// pollStatus is poll for a step that depends on the server's status. It returns the last status.
func (c *clusterServer) pollStatus(ctx context.Context, step func(*server.Status) (done bool, err error)) (server.Status, error) {
	var status server.Status
	err := poll(ctx, func() (done bool, err error) {
		if status, err = c.server.Status(ctx); err != nil {
			return false, clientError(err)
		}
		return step(&status)
	})
	return status, err
}
