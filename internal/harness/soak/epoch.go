package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/callers"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
)

// errorPause slows a caller down after an error, because errors come at once while no server runs.
const errorPause = 5 * time.Millisecond

// An epoch is the work of the callers between two checkpoints. Its keys begin with its number, so that its history can
// be judged by itself and then forgotten. It is the callers' [callers.Store]: it passes each request to one of the
// connections, enters writes into the ledger, and notes what the callers experience.
type epoch struct {
	clients *clients
	ledger  *ledger
	prefix  string
	group   *callers.Group
	first   uint64    // This is the store's revision before the callers' first change.
	unsure  uint64    // This many changes from outside the group may be made meanwhile.
	left    *contents // Once the cluster is lost and the callers have stopped, this is what its disks hold.
}

// judge checks the history of the callers, which must have stopped.
func (e *epoch) judge(ctx context.Context) error {
	if hung := e.group.Hung(); hung > 0 {
		return finding("silent: %d requests had no response within %v", hung, proccluster.Timeout)
	}
	return e.group.JudgeWithUnknown(ctx, e.first, e.unsure)
}

// request sends a request over a random connection. Once the cluster has ended, its outcome counts as unknown, because
// the response may have come from the next cluster.
func (e *epoch) request(ctx context.Context, kind requestKind, send func(store) error) error {
	connection, began := rand.IntN(connections), time.Now()
	err := send(e.clients.store(connection))
	if _, ended := e.ledger.state(); ended {
		err = &client.Error{Unknown: true, Message: errClusterEnded.Message, Err: err}
	}
	e.clients.noteResult(connection, kind, began, err)
	if err != nil {
		_ = proccluster.Sleep(ctx, errorPause) // The request has failed already.
	}
	return err
}

// change sends a write. The function send returns the new revision, or 0 if nothing has changed.
func (e *epoch) change(ctx context.Context, w write, send func(store) (uint64, error)) error {
	if !e.ledger.begin(w) {
		_ = proccluster.Sleep(ctx, errorPause) // The request has failed already.
		return errClusterEnded
	}
	return e.request(ctx, writing, func(s store) error {
		revision, err := send(s)
		e.clients.failOn(e.ledger.finish(w, revision, err))
		return err
	})
}

// Put implements [callers.Store]. The value must not be empty.
func (e *epoch) Put(ctx context.Context, key string, value []byte) (revision uint64, err error) {
	key = e.prefix + key
	err = e.change(ctx, write{key, string(value)}, func(s store) (uint64, error) {
		revision, err = s.Put(ctx, key, value)
		return revision, err
	})
	return revision, err
}

// Delete implements [callers.Store].
func (e *epoch) Delete(ctx context.Context, key string) (found bool, revision uint64, err error) {
	key = e.prefix + key
	err = e.change(ctx, write{key: key}, func(s store) (uint64, error) {
		found, revision, err = s.Delete(ctx, key)
		return revisionIf(found, revision), err
	})
	return found, revision, err
}

// CompareAndSwap implements [callers.Store].
func (e *epoch) CompareAndSwap(ctx context.Context, key string, expected uint64, value []byte) (swapped bool, revision uint64, err error) {
	key = e.prefix + key
	err = e.change(ctx, write{key, string(value)}, func(s store) (uint64, error) {
		swapped, revision, err = s.CompareAndSwap(ctx, key, expected, value)
		return revisionIf(swapped, revision), err
	})
	return swapped, revision, err
}

func revisionIf(changed bool, revision uint64) uint64 {
	if changed {
		return revision
	}
	return 0
}

// Get implements [callers.Store].
func (e *epoch) Get(ctx context.Context, key string, freshness client.Freshness) (got client.Item, found bool, err error) {
	key = e.prefix + key
	if e.left != nil {
		stored, found := e.left.items[key]
		return client.Item{Key: key, Value: []byte(stored.value), Revision: stored.revision}, found, nil
	}
	kind := reading
	if freshness == client.Stale(0) {
		kind = readingStale
	}
	err = e.request(ctx, kind, func(s store) error {
		got, found, err = s.Get(ctx, key, freshness)
		return err
	})
	if err == nil && found && !e.ledger.allows(write{key, string(got.Value)}) {
		e.clients.failOn(finding("invented: a read returned %.40q for %s, which no client has written", got.Value, key))
	}
	return got, found, err
}

// Range implements [callers.Store], which uses it only to learn the store's revision.
func (e *epoch) Range(ctx context.Context, _ client.Range) (client.Page, error) {
	if e.left != nil {
		return client.Page{Revision: e.left.revision}, nil
	}
	now, err := e.clients.read(ctx)
	if err != nil {
		return client.Page{}, err
	}
	return client.Page{Revision: now.revision}, nil
}

// write stores a value beside the callers' work, and returns its revision. It repeats the write after an error, because
// even a cluster that is available may reject writes for a moment, for example if its leader's disk is full.
func (e *epoch) write(ctx context.Context, key, value string) (revision uint64, err error) {
	silent := fmt.Sprintf("silent: %s can't be written for a minute, although a majority is healthy", key)
	err = proccluster.Until(ctx, silent, func(ctx context.Context) bool {
		revision, err = e.group.Write(ctx, key, []byte(value))
		return err == nil
	})
	return revision, err
}
