// Package coordination has four recipes to copy: a distributed cron job, leader election, service discovery and an
// atomic configuration update. docs/program/recipes.md explains them.
//
// Not for new code: programs that already use this package keep working in every later release.
package coordination

import (
	"context"
	"log"
	"time"

	"github.com/driftless-raft/driftless/client"
)

const ttl = 10 * time.Second

// RunOnce runs a job once per period, such as today's date, however many machines call it. If the machine that runs
// the job fails, a waiting machine runs the job again.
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

// ServeAsPrimary takes part in a leader election. Once elected, it calls serve with the fencing token, and with a
// context that is cancelled when the lock is lost or ctx is done. Clients find the address in the key "primary".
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

// Register announces an instance for service discovery, under "services/". It renews the key until ctx is done, and
// the key then expires after its TTL. Clients watch the prefix with [client.Client.Mirror].
func Register(ctx context.Context, c *client.Client, address string, ttl time.Duration) {
	key, renewals := "services/"+address, time.NewTicker(ttl/3)
	defer renewals.Stop()
	for {
		if err := announce(ctx, c, key, address, ttl); err != nil && ctx.Err() == nil {
			log.Printf("registering %s failed, and will be retried: %v", key, err)
		}
		select {
		case <-ctx.Done():
			return
		case <-renewals.C:
		}
	}
}

// announce renews a key, or creates the key if it is missing. Its timeout lets the caller report an outage.
func announce(ctx context.Context, c *client.Client, key, address string, ttl time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, max(ttl, time.Minute))
	defer cancel()
	renewed, err := c.Renew(ctx, key, 0)
	if err == nil && !renewed {
		_, err = c.Transact(ctx, nil, client.Change{Key: key, Value: []byte(address), TTL: ttl})
	}
	return err
}

// MoveDatabase updates the host and the port atomically. It reports false if another client has changed the host since
// the caller read it at the given revision.
func MoveDatabase(ctx context.Context, c *client.Client, read uint64, host, port string) (bool, error) {
	done, err := c.Transact(ctx, []client.Condition{{Key: "db/host", Revision: read}},
		client.Change{Key: "db/host", Value: []byte(host)}, client.Change{Key: "db/port", Value: []byte(port)})
	return done.Applied, err
}
