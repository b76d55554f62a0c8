package soak

import (
	"context"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// watch reads all keys, and then checks each change until the watch ends with an error.
func (c *clients) watch(ctx context.Context, watcher int) error {
	page, found, _, err := c.readAll(ctx)
	if err != nil {
		return err
	}
	for key, version := range found {
		c.copies[watcher][key].Store(version)
	}
	revision := page.Revision
	for event, err := range c.store().WatchAfter(ctx, "", page) {
		if err != nil {
			c.countError(ctx, "watch ", err)
			return nil
		}
		if event.Revision != revision+1 { // each change raises the revision by one
			return finding("skipped: a watch went from revision %d to %d without an error", revision, event.Revision)
		}
		revision++
		c.addImpact(ClientImpact{Events: 1})
		if err := c.checkEvent(watcher, &event); err != nil {
			return err
		}
	}
	return finding("silent: a watch has ended without an error")
}

// checkEvent checks that an event brings the next version of its key.
func (c *clients) checkEvent(watcher int, event *client.Event) error {
	key, version, err := c.confirm(event.Item)
	if err != nil {
		return err
	}
	if before := c.copies[watcher][key].Swap(version); version != before+1 {
		return finding("skipped: a watch went from version %d of %s to %d without an error", before, event.Key, version)
	}
	return nil
}

// awaitWatchers waits until each watcher has seen all that is acknowledged by now.
func (c *clients) awaitWatchers(ctx context.Context) error {
	floor, began := c.oldestAllowed(), time.Now()
	defer func() { c.addImpact(ClientImpact{LongestWatchMs: time.Since(began).Milliseconds()}) }()
	return proccluster.Until(ctx, "silent: a watcher has not seen an acknowledged write for a minute", func(context.Context) bool {
		for i := range watchers * keys {
			if c.copies[i/keys][i%keys].Load() < floor[i%keys] {
				return false
			}
		}
		return true
	})
}
