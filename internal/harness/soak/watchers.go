package soak

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// watchTime is how long a watch may take to deliver a change or an error while the cluster is available.
const watchTime = 30 * time.Second

// A watcher keeps a copy of the whole store, whatever happens to servers and clusters.
type watcher struct {
	mutex sync.Mutex
	copy  *contents // It is nil until the watcher has read the store.
}

// watch reads the store, and then checks and applies each change until the watch ends.
func (c *clients) watch(ctx context.Context, connection int) error {
	s, w := c.store(connection), &c.watchers[connection]
	read, err := contentsOfStore(ctx, s)
	if err != nil {
		return nil // If reads keep failing, awaitWatchers reports it.
	}
	// A cluster gets its ledger before it exists. So a watch that continues in the next cluster sees unknown writes.
	l := c.ledger.Load()
	events := s.WatchAfter(ctx, "", client.Page{Cluster: read.cluster, Revision: read.revision})
	if connection == 0 { // This client must notice by itself that its cluster was replaced.
		events = s.Watch(ctx, "", read.revision)
	}
	w.mutex.Lock()
	w.copy = read
	w.mutex.Unlock()
	for event, err := range events {
		if err != nil {
			return c.checkWatchError(ctx, err)
		}
		c.addImpact(ClientImpact{Events: 1})
		if err := w.apply(&event, l); err != nil {
			return err
		}
	}
	return finding("silent: a watch has ended without an error")
}

// checkWatchError returns a finding unless a watch has ended because the servers no longer have its next change, or
// because its client was replaced.
func (c *clients) checkWatchError(ctx context.Context, err error) error {
	if reason := reasonOf(err); reason == "FORGOTTEN" || reason == "TOO_SLOW" {
		c.count("watch " + reason)
	} else if !errors.Is(err, client.ErrClosed) {
		return cmp.Or(context.Cause(ctx), finding("skipped: a watch has ended with an unexpected error: %v", err))
	}
	return nil
}

// apply checks an event, and applies it to the copy.
func (w *watcher) apply(event *client.Event, l *ledger) error {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if event.Revision != w.copy.revision+1 { // Each change raises the revision by one.
		return finding("skipped: a watch went from revision %d to %d without an error", w.copy.revision, event.Revision)
	}
	w.copy.revision++
	w.copy.items[event.Key] = item{string(event.Value), event.Revision}
	if event.Deleted {
		delete(w.copy.items, event.Key)
	}
	return l.checkApplied(write{event.Key, string(event.Value)}, event.Revision)
}

// compareWith reports whether the copy has reached the store's contents, and returns a finding if it differs from them.
func (w *watcher) compareWith(name string, store *contents) (reached bool, err error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if !w.copy.hasReached(store) {
		return false, nil
	}
	return true, w.copy.checkEquals(name, store)
}

// awaitWatchers waits until each watcher has reached the store's contents, and compares its copy with them.
func (c *clients) awaitWatchers(ctx context.Context, now *contents) error {
	began := time.Now()
	defer func() { c.addImpact(ClientImpact{LongestWatchMs: time.Since(began).Milliseconds()}) }()
	silent := fmt.Sprintf("silent: a watch has delivered neither revision %d nor an error within %v", now.revision, watchTime)
	ctx, cancel := context.WithTimeoutCause(ctx, watchTime, finding("%s", silent))
	defer cancel()
	for i := range c.watchers {
		var differs error
		err := proccluster.Until(ctx, silent, func(context.Context) (reached bool) {
			reached, differs = c.watchers[i].compareWith(fmt.Sprint("watcher ", i+1), now)
			return reached
		})
		if err := errors.Join(err, differs); err != nil {
			return err
		}
	}
	return nil
}
