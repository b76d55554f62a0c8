package soak

import (
	"context"
	"maps"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// contents are all keys of a store at one revision, as a server, a watcher, a backup or a data directory has them.
type contents struct {
	cluster  uint64 // It is 0 for a backup or a directory.
	revision uint64
	items    map[string]item
}

type item struct {
	value    string
	revision uint64
}

func contentsOfView(view kv.View) *contents {
	c := &contents{revision: view.Revision(), items: map[string]item{}}
	for one := range view.Range("", "") {
		c.items[one.Key] = item{string(one.Value), one.Revision}
	}
	return c
}

// contentsOfStore reads a cluster's keys with a linearizable read.
func contentsOfStore(ctx context.Context, s store) (*contents, error) {
	c := &contents{items: map[string]item{}}
	for page, err := range s.List(ctx, client.Range{}) {
		if err != nil {
			return nil, err
		}
		c.cluster, c.revision = page.Cluster, page.Revision
		for _, one := range page.Items {
			c.items[one.Key] = item{string(one.Value), one.Revision}
		}
	}
	return c, nil
}

// contentsOfServer reads the keys that one server has applied. The result has the revision of the last page, and is
// consistent unless the store changes meanwhile.
func contentsOfServer(ctx context.Context, server api.KeyValueClient) (*contents, error) {
	c, next := &contents{items: map[string]item{}}, &api.RangeRequest{Freshness: api.Freshness_STALE}
	for more := true; more; {
		page, err := server.Range(ctx, next)
		if err != nil {
			return nil, err
		}
		for _, one := range page.GetItems() {
			c.items[one.GetKey()], next.After = item{string(one.GetValue()), one.GetRevision()}, one.GetKey()
		}
		c.cluster, c.revision, more = page.GetCluster(), page.GetRevision(), page.GetMore()
	}
	return c, nil
}

// hasReached reports whether the contents are of the same cluster as others, and at least as recent.
func (c *contents) hasReached(other *contents) bool {
	return c != nil && c.cluster == other.cluster && c.revision >= other.revision
}

// checkEquals returns a finding if the contents that an owner has differ from the store's at the same revision. While
// the callers are stopped, only a late write of unknown outcome can make the revisions differ.
func (c *contents) checkEquals(owner string, store *contents) error {
	if c.revision == store.revision && !maps.Equal(c.items, store.items) {
		return finding("diverged: %s has other keys than the store at revision %d, and reports no error", owner, c.revision)
	}
	return nil
}

// checkFollows returns a finding unless the writes in a ledger explain each difference from earlier contents. It
// compares values, because a restore gives all keys new and higher revisions.
func (c *contents) checkFollows(owner string, earlier *contents, since *ledger) error {
	if c.revision < earlier.revision {
		return finding("lost: %s is at revision %d after revision %d was read", owner, c.revision, earlier.revision)
	}
	for key := range earlier.items {
		if _, found := c.items[key]; !found && !since.allows(write{key: key}) {
			return finding("lost: %s lacks the key %s, which no client has deleted", owner, key)
		}
	}
	for key, now := range c.items {
		switch before, found := earlier.items[key]; {
		case found && now.value == before.value:
		case now.revision <= earlier.revision:
			return finding("lost: %s has %.40q for %s, which had %.40q at the later revision %d", owner, now.value, key, before.value, earlier.revision)
		case !since.allows(write{key, now.value}):
			return finding("invented: %s has %.40q for %s, which no client has written", owner, now.value, key)
		}
	}
	return nil
}
