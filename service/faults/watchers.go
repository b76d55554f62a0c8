//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// A watcher keeps a copy of the whole store: it reads the store once, and then watches it, whatever happens to servers and
// clusters. The copy must be correct. Each change raises the revision by one, so that a gap shows.
type watcher struct {
	client *client.Client

	mutex    sync.Mutex
	number   int               // of the generation that it watches
	keys     map[string]uint64 // the copy: keys with their revisions
	revision uint64            // of the copy
	reads    int               // how often it has read the store
	failed   error             // the finding, if there is one
}

// generations has the number of the generation for each cluster.
type generations struct {
	mutex     sync.Mutex
	byCluster map[uint64]int
}

func (e *generations) add(cluster uint64, number int) {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	e.byCluster[cluster] = number
}

func (e *generations) of(cluster uint64) int {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	return e.byCluster[cluster]
}

// watch reads and watches until the context ends, or there is a finding.
func (w *watcher) watch(ctx context.Context, known *generations) {
	for ctx.Err() == nil && w.problem() == nil {
		after, err := w.read(ctx, known)
		if err != nil {
			_ = proccluster.Sleep(ctx, 10*time.Millisecond) // the loop ends with the context
			continue
		}
		for event, err := range w.client.Watch(ctx, "", after) {
			if err != nil {
				w.checkWatchError(ctx, err)
				break
			}
			if !w.applyEvent(&event) {
				return
			}
		}
	}
}

// read makes a new copy. Keys may change while it reads page after page: the watch starts after the first page, and
// returns these changes later.
func (w *watcher) read(ctx context.Context, known *generations) (after uint64, err error) {
	keys, next, cluster := map[string]uint64{}, client.Range{KeysOnly: true}, uint64(0)
	for more := true; more; {
		page, err := w.client.Range(ctx, next)
		if err != nil {
			return 0, err
		}
		if cluster == 0 {
			cluster, after = page.Cluster, page.Revision
		}
		if page.Cluster != cluster {
			return 0, errors.New("the cluster was replaced meanwhile")
		}
		for _, item := range page.Items {
			keys[item.Key], next.After = item.Revision, item.Key
		}
		more = page.More
	}
	number := known.of(cluster)
	if number == 0 {
		return 0, errors.New("the cluster is being created")
	}
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.keys, w.revision, w.number = keys, after, number
	w.reads++
	return after, nil
}

// applyEvent applies an event to the copy, and returns false if there is a finding.
func (w *watcher) applyEvent(event *client.Event) bool {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	switch {
	case event.Revision > w.revision+1:
		w.failed = verdict.FindingError(fmt.Sprintf("hidden: a watch went from revision %d to %d without an error", w.revision, event.Revision))
	case event.Revision <= w.revision:
		w.failed = verdict.FindingError(fmt.Sprintf("invented: a watch went back from revision %d to %d without an error", w.revision, event.Revision))
	case generationOf(event.Key) > w.number:
		w.failed = verdict.FindingError(fmt.Sprintf("hidden: a watch of cluster %d went on with changes of cluster %d (key %s, revision %d) without an error",
			w.number, generationOf(event.Key), event.Key, event.Revision))
	}
	w.revision = event.Revision
	if event.Deleted {
		delete(w.keys, event.Key)
	} else {
		w.keys[event.Key] = event.Revision
	}
	return w.failed == nil
}

// checkWatchError checks the error of a watch. It may end because changes are forgotten: then the store is read again.
func (w *watcher) checkWatchError(ctx context.Context, err error) {
	if why := reasonOf(err); ctx.Err() != nil || why == "FORGOTTEN" || why == "TOO_SLOW" {
		return
	}
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.failed = verdict.FindingError(fmt.Sprintf("a watch ended with an unexpected error: %v", err))
}

// at returns the revision of the copy.
func (w *watcher) at() uint64 {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.revision
}

// has reports whether the copy has reached a revision of a generation.
func (w *watcher) has(number int, revision uint64) bool {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.number == number && w.revision >= revision
}

func (w *watcher) problem() error {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.failed
}

// watchers are all watchers of an experiment.
type watchers struct {
	generations generations
	all         []*watcher
	stop        context.CancelFunc
	tasks       sync.WaitGroup
}

// newWatchers starts a watcher for each client.
func newWatchers(clients ...*client.Client) *watchers {
	ws := &watchers{generations: generations{byCluster: map[uint64]int{}}}
	var ctx context.Context
	ctx, ws.stop = context.WithCancel(context.Background())
	for _, c := range clients {
		w := &watcher{client: c}
		ws.all = append(ws.all, w)
		ws.tasks.Go(func() { w.watch(ctx, &ws.generations) })
	}
	return ws
}

// end stops the watchers.
func (ws *watchers) end() {
	ws.stop()
	ws.tasks.Wait()
}

// rereads returns how often watchers had to read the store again.
func (ws *watchers) rereads() (times int) {
	for _, w := range ws.all {
		w.mutex.Lock()
		times += w.reads - 1
		w.mutex.Unlock()
	}
	return times
}

// watchTime is how long a watch may take to return a change or an error while the cluster is available.
const watchTime = 30 * time.Second

// awaitRevision waits until all copies have reached a revision of a generation.
func (ws *watchers) awaitRevision(ctx context.Context, number int, revision uint64) error {
	late := time.Now().Add(watchTime)
	for i, w := range ws.all {
		for !w.has(number, revision) {
			if err := errors.Join(w.problem(), proccluster.Sleep(ctx, 5*time.Millisecond)); err != nil {
				return err
			}
			if time.Now().After(late) {
				return verdict.FindingError(fmt.Sprintf("silent: a watch (%d) has returned neither revision %d of cluster %d nor an error within %v, and is at revision %d",
					i+1, revision, number, watchTime, w.at()))
			}
		}
	}
	return nil
}

// compareWith compares all copies with the keys of a server.
func (ws *watchers) compareWith(keys map[string]uint64) error {
	for i, w := range ws.all {
		w.mutex.Lock()
		same := maps.Equal(w.keys, keys)
		w.mutex.Unlock()
		if !same {
			return verdict.FindingError(fmt.Sprintf("hidden: watcher %d has other keys than the store", i+1))
		}
	}
	return nil
}
