package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/callers"
	"github.com/driftless-raft/driftless/internal/harness/clientprocess"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// A changeRecorder spreads calls over several client libraries. It records the
// acknowledged changes, and the changes that each library's watch reports.
type changeRecorder struct {
	libraries []callers.Store
	turn      atomic.Int64
	stop      context.CancelFunc
	tasks     sync.WaitGroup

	mutex        sync.Mutex
	acknowledged map[uint64]client.Event   // the acknowledged changes, by revision
	watched      []map[uint64]client.Event // for each library, the changes that its watch has reported, by revision
	failed       error                     // the errors of all watches that have failed
}

// newChangeRecorder returns a recorder for both releases' libraries, and starts a watch of all keys with each.
func newChangeRecorder(current *client.Client, old *clientprocess.Store) *changeRecorder {
	r := &changeRecorder{
		libraries: []callers.Store{current, old}, acknowledged: map[uint64]client.Event{}, watched: []map[uint64]client.Event{{}, {}},
	}
	var ctx context.Context
	ctx, r.stop = context.WithCancel(context.Background())
	r.tasks.Go(func() { r.watch(ctx, 0, current.Watch(ctx, "", 0)) })
	r.tasks.Go(func() { r.watch(ctx, 1, old.WatchAll(ctx)) })
	return r
}

// watch records the changes that one library's watch reports, and checks that their revisions have no gaps.
func (r *changeRecorder) watch(ctx context.Context, number int, events iter.Seq2[client.Event, error]) {
	last := uint64(0)
	for event, err := range events {
		if err == nil && event.Revision != last+1 {
			err = verdict.FindingError(fmt.Sprintf("a watch went from revision %d to %d", last, event.Revision))
		}
		r.mutex.Lock()
		if err != nil && ctx.Err() == nil {
			r.failed = errors.Join(r.failed, verdict.FindingError("a watch has failed: "+err.Error()))
		}
		event.Value = digest(event.Value)
		r.watched[number][event.Revision] = event
		r.mutex.Unlock()
		if err != nil {
			return
		}
		last = event.Revision
	}
}

// next returns the library for the next call, in round-robin order.
func (r *changeRecorder) next() callers.Store {
	return r.libraries[int(r.turn.Add(1))%len(r.libraries)]
}

// note records an acknowledged change.
func (r *changeRecorder) note(key string, value []byte, deleted bool, revision uint64) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.acknowledged[revision] = client.Event{Item: client.Item{Key: key, Value: digest(value), Revision: revision}, Deleted: deleted}
}

// digest hashes a value, which may be too large to keep.
func digest(value []byte) []byte {
	sum := sha256.Sum256(value)
	return sum[:8]
}

// Put stores a value. Like the methods below, it implements [callers.Store] by passing the call to the next library.
func (r *changeRecorder) Put(ctx context.Context, key string, value []byte) (uint64, error) {
	revision, err := r.next().Put(ctx, key, value)
	if err == nil {
		r.note(key, value, false, revision)
	}
	return revision, err
}

// Delete removes a key.
func (r *changeRecorder) Delete(ctx context.Context, key string) (found bool, revision uint64, err error) {
	found, revision, err = r.next().Delete(ctx, key)
	if err == nil && found {
		r.note(key, nil, true, revision)
	}
	return found, revision, err
}

// CompareAndSwap stores a value if the key's revision is the expected one.
func (r *changeRecorder) CompareAndSwap(
	ctx context.Context, key string, expected uint64, value []byte,
) (swapped bool, revision uint64, err error) {
	swapped, revision, err = r.next().CompareAndSwap(ctx, key, expected, value)
	if err == nil && swapped {
		r.note(key, value, false, revision)
	}
	return swapped, revision, err
}

// Get reads a key with the next library. Reads are not recorded.
func (r *changeRecorder) Get(ctx context.Context, key string, freshness client.Freshness) (client.Item, bool, error) {
	return r.next().Get(ctx, key, freshness)
}

// Range reads a page of keys with the next library.
func (r *changeRecorder) Range(ctx context.Context, request client.Range) (client.Page, error) {
	return r.next().Range(ctx, request)
}

// awaitRevision waits until all watches have reached a revision, and stops them. It checks that each watch has reported
// every acknowledged change, and returns the contents that the store should have at that revision.
func (r *changeRecorder) awaitRevision(ctx context.Context, revision uint64) (map[string]client.Item, error) {
	defer r.tasks.Wait()
	defer r.stop()
	err := proccluster.Until(ctx, fmt.Sprintf("watches do not come to revision %d", revision), func(context.Context) bool {
		r.mutex.Lock()
		defer r.mutex.Unlock()
		caughtUp := r.failed == nil
		for _, watched := range r.watched {
			caughtUp = caughtUp && uint64(len(watched)) == revision
		}
		return caughtUp || r.failed != nil
	})
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if err := errors.Join(err, r.failed); err != nil {
		return nil, err
	}
	for at, change := range r.acknowledged {
		for _, watched := range r.watched {
			reported := watched[at]
			if reported.Key != change.Key || string(reported.Value) != string(change.Value) || reported.Deleted != change.Deleted {
				return nil, verdict.FindingError(
					fmt.Sprintf("revision %d was acknowledged as %+v, and watched as %+v", at, change, reported))
			}
		}
	}
	items := map[string]client.Item{}
	for at := uint64(1); at <= revision; at++ {
		if change := r.watched[0][at]; change.Deleted {
			delete(items, change.Key)
		} else {
			items[change.Key] = change.Item
		}
	}
	return items, nil
}
