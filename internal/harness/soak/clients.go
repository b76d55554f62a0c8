package soak

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/callers"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

const (
	callerCount = 8
	// connections is the number of Go clients, which all callers share and each of which has a watcher. The first client
	// outlives a cluster that is restored, and the second is created anew with the next cluster.
	connections = 2
	keptKeys    = 64 // This many keys survive a checkpoint, so that the store has old keys, but does not grow.
)

// A store is a [client.Client], or a faulty one in tests.
type store interface {
	Put(ctx context.Context, key string, value []byte) (uint64, error)
	Delete(ctx context.Context, key string) (bool, uint64, error)
	CompareAndSwap(ctx context.Context, key string, expected uint64, value []byte) (bool, uint64, error)
	Get(ctx context.Context, key string, freshness client.Freshness) (client.Item, bool, error)
	List(ctx context.Context, r client.Range) iter.Seq2[client.Page, error]
	Watch(ctx context.Context, prefix string, after uint64) iter.Seq2[client.Event, error]
	WatchAfter(ctx context.Context, prefix string, page client.Page) iter.Seq2[client.Event, error]
}

// clients are the callers and the watchers, with their checks. The callers work in epochs. The checkpoint between two
// epochs judges the callers' history, and compares the store with all its copies while nothing changes.
type clients struct {
	experience
	store func(connection int) store // A connection is replaced when addresses or certificates change.
	rate  int                        // The callers send about this many writes per second, and as many reads.
	fail  func(error)                // It ends the run with a finding.

	ledger   atomic.Pointer[ledger] // It belongs to the present cluster.
	watchers [connections]watcher
	tasks    sync.WaitGroup

	// Only the goroutine that owns the run uses these fields.
	epoch   *epoch
	epochs  int
	checked *contents // These are the store's contents at the last checkpoint.
}

// start starts the watchers, which work until the context ends, and the callers. The store must be empty.
func (c *clients) start(ctx context.Context) {
	c.ledger.Store(newLedger())
	c.checked = &contents{}
	for i := range c.watchers {
		c.tasks.Go(func() {
			for proccluster.Sleep(ctx, errorPause) == nil {
				c.failOn(c.watch(ctx, i))
			}
		})
	}
	c.beginEpoch(0)
}

// stop stops the callers, and waits for the watchers, whose context must have ended.
func (c *clients) stop() {
	if c.epoch != nil {
		c.epoch.group.End()
	}
	c.tasks.Wait()
}

func (c *clients) failOn(err error) {
	if err != nil {
		c.fail(err)
	}
}

// beginEpoch starts callers on new keys, in a store that is at the given revision.
func (c *clients) beginEpoch(revision uint64) {
	c.epochs++
	l := c.ledger.Load()
	c.epoch = &epoch{clients: c, ledger: l, prefix: fmt.Sprintf("%08d:", c.epochs), first: revision, unsure: l.countOpen()}
	c.epoch.group = callers.WorkAtRate(c.epoch, callerCount, c.rate, rand.New(rand.NewPCG(rand.Uint64(), 0)))
}

// read returns the store's contents, which must include all acknowledged writes.
func (c *clients) read(ctx context.Context) (now *contents, err error) {
	acknowledged, _ := c.ledger.Load().state()
	err = proccluster.Until(ctx, "silent: the keys can't be read for a minute", func(ctx context.Context) bool {
		now, err = contentsOfStore(ctx, c.store(rand.IntN(connections)))
		return err == nil
	})
	if err == nil && now.revision < acknowledged {
		err = finding("lost: the store is at revision %d after revision %d was acknowledged", now.revision, acknowledged)
	}
	return now, err
}

// awaitProgress waits until new writes and reads have succeeded over each connection, and each watcher has seen the
// writes. At a high rate it waits for 100 requests, so that the callers meet each state of the cluster.
func (c *clients) awaitProgress(ctx context.Context) error {
	enough, before := min(max(c.rate/4, 2), 25), c.successes()
	for connection := range connections {
		for kind, name := range []string{writing: "writes", reading: "reads"} {
			silent := "silent: a client's " + name + " have not succeeded for a minute, although a majority is healthy"
			err := proccluster.Until(ctx, silent, func(context.Context) bool {
				return c.successes()[connection][kind] >= before[connection][kind]+enough
			})
			if err != nil {
				return err
			}
		}
	}
	now, err := c.read(ctx)
	if err != nil {
		return err
	}
	return c.awaitWatchers(ctx, now)
}

// checkpoint ends an epoch, checks it, and begins the next. It passes the store's contents to compare, which checks the
// copies that the servers have.
func (c *clients) checkpoint(ctx context.Context, compare func(*contents)) error {
	c.epoch.group.End()
	if err := c.epoch.judge(ctx); err != nil {
		return err
	}
	now, err := c.read(ctx)
	if err != nil {
		return err
	}
	if err := now.checkFollows("the store", c.checked, c.epoch.ledger); err != nil {
		return err
	}
	if err := c.awaitWatchers(ctx, now); err != nil {
		return err
	}
	compare(now)
	c.checked = now
	c.epoch.ledger.forgetSettled()
	if err := c.deleteSurplus(ctx); err != nil {
		return err
	}
	if now, err = c.read(ctx); err == nil {
		c.beginEpoch(now.revision)
	}
	return err
}

// deleteSurplus deletes all but keptKeys of the keys that the last checkpoint has found.
func (c *clients) deleteSurplus(ctx context.Context) error {
	all := &epoch{clients: c, ledger: c.epoch.ledger} // Without a prefix, it reaches the keys of all epochs.
	keys := slices.Collect(maps.Keys(c.checked.items))
	for _, key := range keys[min(keptKeys, len(keys)):] {
		err := proccluster.Until(ctx, "silent: an old key can't be deleted for a minute", func(ctx context.Context) bool {
			_, _, err := all.Delete(ctx, key)
			return err == nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
