// Package coordination has four recipes to copy. docs/program/recipes.md has the same for the shell.
//
// The project's own: programs that use this package keep working, but build nothing new on it.
package coordination

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/client"
)

const ttl = 10 * time.Second

// RunOnce runs a job on one of the machines that call it for a period, such as today's date. If that machine fails,
// another that is waiting runs it again.
func RunOnce(ctx context.Context, c *client.Client, period string, job func(context.Context) error) error {
	lock, err := c.Lock(ctx, "cron/lock", nil, ttl)
	if err != nil {
		return err
	}
	defer unlock(lock) //nolint:errcheck // It expires otherwise.
	if last, _, err := c.Get(ctx, "cron/done", client.Linearizable); err != nil || string(last.Value) == period {
		return err
	}
	if err := job(lock.Context()); err != nil {
		return err
	}
	done, err := c.Transact(lock.Context(), []client.Condition{lock.Held()},
		client.Change{Key: "cron/done", Value: []byte(period)})
	if err == nil && !done.Applied {
		return client.ErrLockLost
	}
	return err
}

// ServeAsPrimary waits until this candidate is elected, and serves until it is deposed or the context ends. Others read
// its address from the key "primary".
func ServeAsPrimary(ctx context.Context, c *client.Client, address string, serve func(context.Context, uint64)) error {
	lock, err := c.Lock(ctx, "primary", []byte(address), ttl)
	if err != nil {
		return err
	}
	serving, stop := context.WithCancel(lock.Context())
	defer stop()
	defer context.AfterFunc(ctx, stop)()
	serve(serving, lock.Token())
	return unlock(lock)
}

// unlock frees a lock even if the caller's context has ended.
func unlock(lock *client.Lock) error {
	leaving, cancel := context.WithTimeout(context.Background(), ttl)
	defer cancel()
	return lock.Unlock(leaving)
}

// Register lists an instance under "services/" until the context ends, and for its time to live beyond. Readers follow
// that prefix with [client.Client.Mirror].
func Register(ctx context.Context, c *client.Client, address string, ttl time.Duration) {
	key, renewals := "services/"+address, time.NewTicker(ttl/3)
	defer renewals.Stop()
	for {
		if renewed, err := c.Renew(ctx, key, 0); err == nil && !renewed {
			_, _ = c.Transact(ctx, nil, client.Change{Key: key, Value: []byte(address), TTL: ttl}) // The next round tries again.
		}
		select {
		case <-ctx.Done():
			return
		case <-renewals.C:
		}
	}
}

// MoveDatabase changes two settings at once, and reports false if another has changed the host since it was read.
func MoveDatabase(ctx context.Context, c *client.Client, read uint64, host, port string) (bool, error) {
	done, err := c.Transact(ctx, []client.Condition{{Key: "db/host", Revision: read}},
		client.Change{Key: "db/host", Value: []byte(host)}, client.Change{Key: "db/port", Value: []byte(port)})
	return done.Applied, err
}
