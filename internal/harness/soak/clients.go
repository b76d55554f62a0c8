package soak

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

const (
	writers        = 4 // There are as many readers as writers.
	watchers       = 2
	attemptTimeout = 5 * time.Second // After attemptTimeout, a request counts as an error and is sent again.
	retryPause     = 100 * time.Millisecond
)

// A store is a [client.Client], or a faulty one in tests.
type store interface {
	CompareAndSwap(ctx context.Context, key string, expected uint64, value []byte) (bool, uint64, error)
	Get(ctx context.Context, key string, freshness client.Freshness) (client.Item, bool, error)
	Range(ctx context.Context, r client.Range) (client.Page, error)
	WatchAfter(ctx context.Context, prefix string, page client.Page) iter.Seq2[client.Event, error]
}

// clients are the writers, readers and watchers, with their checks.
type clients struct {
	expectedValues
	store func() store // store returns the current client, which is replaced when addresses or certificates change.
	tasks sync.WaitGroup

	// written and revisions have an element for each key, which only the key's writer uses unless writers are held.
	written, revisions versions
	latest             atomic.Int32 // the key that was written last
	held               atomic.Bool  // writers must not begin a write
	writing            atomic.Int32 // writing counts the writers that are in a write.

	answers [2 * writers]atomic.Uint64    // answers counts the successes of each writer, then of each reader.
	copies  [watchers][keys]atomic.Uint64 // the versions that each watcher has seen

	noticedMutex sync.Mutex
	impact       ClientImpact
}

// start starts all clients. They write and read at about a rate per second until the context ends, and pass findings to fail.
func (c *clients) start(ctx context.Context, rate int, fail func(error)) {
	repeat := func(pause time.Duration, do func() error) {
		c.tasks.Go(func() {
			for proccluster.Sleep(ctx, pause/2+rand.N(pause)) == nil {
				if err := do(); err != nil {
					fail(err)
				}
			}
		})
	}
	pause := writers * time.Second / time.Duration(rate)
	for i := range writers {
		repeat(pause, func() error { return c.write(ctx, i) })
		repeat(pause, func() error { return c.read(ctx, writers+i) })
	}
	for i := range watchers {
		repeat(retryPause, func() error { return c.watch(ctx, i) })
	}
}

// retry repeats a request until it succeeds or the context ends, and counts its errors.
func (c *clients) retry(ctx context.Context, request func(context.Context) error) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		err := request(attempt)
		if cancel(); err == nil {
			return nil
		}
		c.countError(ctx, "", err)
		if err := proccluster.Sleep(ctx, retryPause); err != nil {
			return err
		}
	}
}

// write stores the next version of one of a writer's keys. It uses a compare-and-swap, so that an attempt with an unknown
// outcome can't overwrite a later version.
func (c *clients) write(ctx context.Context, writer int) error {
	began := time.Now()
	for c.writing.Add(1); c.held.Load(); c.writing.Add(1) {
		c.writing.Add(-1)
		if err := proccluster.Sleep(ctx, retryPause); err != nil {
			return err
		}
	}
	defer c.writing.Add(-1)
	key := writer + writers*rand.IntN(keys/writers)
	version, swapped, unsure := c.written[key]+1, false, false
	item := client.Item{Key: keyName(key), Value: valueOf(key, version)}
	c.markSent(key, version)
	err := c.retry(ctx, func(ctx context.Context) (err error) {
		swapped, item.Revision, err = c.store().CompareAndSwap(ctx, item.Key, c.revisions[key], item.Value)
		refusal, refused := errors.AsType[*client.Error](err)
		unsure = unsure || err != nil && (!refused || refusal.Unknown)
		return err
	})
	if err == nil && !swapped {
		item.Revision, err = c.explainMismatch(ctx, key, unsure)
	}
	if err == nil {
		_, c.written[key], err = c.confirm(item)
	}
	if err != nil {
		return err
	}
	c.revisions[key] = item.Revision
	c.latest.Store(int32(key))
	c.answered(writer, began)
	return nil
}

// explainMismatch returns the revision of a key's next version, if an attempt with an unknown outcome has stored it. Any
// other reason for a failed compare-and-swap is a finding.
func (c *clients) explainMismatch(ctx context.Context, key int, unsure bool) (uint64, error) {
	var item client.Item
	var found bool
	err := c.retry(ctx, func(ctx context.Context) (err error) {
		item, found, err = c.store().Get(ctx, keyName(key), client.Linearizable)
		return err
	})
	switch {
	case err != nil:
		return 0, err
	case unsure && string(item.Value) == string(valueOf(key, c.written[key]+1)):
		return item.Revision, nil
	case !found || item.Revision < c.revisions[key]:
		return 0, finding("lost: %s is at revision %d after revision %d was acknowledged", keyName(key), item.Revision, c.revisions[key])
	}
	return 0, finding("invented: %s is %.40q at revision %d, and its writer was last acknowledged revision %d", keyName(key), item.Value, item.Revision, c.revisions[key])
}

// read reads the key that was written last, where a stale read is most likely to show.
func (c *clients) read(ctx context.Context, reader int) error {
	began, freshness := time.Now(), []client.Freshness{client.Linearizable, client.Lease}[reader%2]
	var wrong error
	err := c.retry(ctx, func(ctx context.Context) error {
		key := int(c.latest.Load())
		floor := c.oldestAllowed()[key]
		item, found, err := c.store().Get(ctx, keyName(key), freshness)
		if err == nil {
			wrong = c.checkRead(key, floor, item, found)
		}
		return err
	})
	if err == nil {
		c.answered(reader, began)
	}
	return cmp.Or(wrong, err)
}

// readAll reads and checks all keys, and returns their versions and revisions.
func (c *clients) readAll(ctx context.Context) (page client.Page, found, revisions versions, err error) {
	floor := c.oldestAllowed()
	err = c.retry(ctx, func(ctx context.Context) (err error) {
		page, err = c.store().Range(ctx, client.Range{})
		return err
	})
	if err == nil {
		found, revisions, err = c.checkAll("the store", &floor, page.Items)
	}
	return page, found, revisions, err
}

// audit checks all keys, and returns their revisions.
func (c *clients) audit(ctx context.Context) (versions, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, proccluster.Timeout, finding("silent: the keys can't be read for %v", proccluster.Timeout))
	defer cancel()
	_, _, revisions, err := c.readAll(ctx)
	return revisions, err
}

// awaitProgress waits until each writer and reader has completed a new request, and each watcher has seen those writes.
func (c *clients) awaitProgress(ctx context.Context) error {
	var before [len(c.answers)]uint64
	for i := range before {
		before[i] = c.answers[i].Load()
	}
	for i := range before {
		silent := "silent: a " + []string{"writer", "reader"}[i/writers] + " has not succeeded for a minute, although a majority is healthy"
		if err := proccluster.Until(ctx, silent, func(context.Context) bool { return c.answers[i].Load() >= before[i]+2 }); err != nil {
			return err
		}
	}
	return c.awaitWatchers(ctx)
}

// withWritersPaused calls a function while no write is in flight. Writers then continue with the revisions that the keys have by then.
func (c *clients) withWritersPaused(ctx context.Context, do func() error) error {
	c.held.Store(true)
	err := proccluster.Until(ctx, "silent: a write has not succeeded for a minute", func(context.Context) bool { return c.writing.Load() == 0 })
	if err == nil {
		err = do()
	}
	if err == nil {
		c.revisions, err = c.audit(ctx)
	}
	c.held.Store(err != nil) // after an error the revisions may be wrong, and the run ends
	return err
}

// answered counts a request that has succeeded, perhaps after several attempts.
func (c *clients) answered(caller int, began time.Time) {
	c.answers[caller].Add(1)
	if waited := time.Since(began).Milliseconds(); caller < writers {
		c.addImpact(ClientImpact{Writes: 1, LongestWriteMs: waited})
	} else {
		c.addImpact(ClientImpact{Reads: 1, LongestReadMs: waited})
	}
}

// countError counts an error by its reason, unless the soak has caused it by closing a client or by ending.
func (c *clients) countError(ctx context.Context, prefix string, err error) {
	if ctx.Err() == nil && !errors.Is(err, client.ErrClosed) {
		c.count(prefix + reasonOf(err))
	}
}

func (c *clients) count(reason string) { c.addImpact(ClientImpact{Errors: map[string]int{reason: 1}}) }

func (c *clients) addImpact(more ClientImpact) {
	c.noticedMutex.Lock()
	defer c.noticedMutex.Unlock()
	c.impact.add(more)
}

// takeImpact returns what clients have noticed since the last call.
func (c *clients) takeImpact() ClientImpact {
	c.noticedMutex.Lock()
	defer c.noticedMutex.Unlock()
	noticed := c.impact
	c.impact = ClientImpact{}
	return noticed
}

func reasonOf(err error) string {
	if failure, is := errors.AsType[*client.Error](err); is && failure.Reason != "" {
		return failure.Reason
	}
	return "NO_ANSWER"
}
