package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// A watcher follows the changes of a prefix, or mirrors it.
type watcher struct {
	name    string
	present *model.Watch // nil while it reads the keys
	// waiting says that it has a stream which it reads, as far as it can tell.
	waiting bool
	began   time.Duration
}

func (w *watcher) covers(revision uint64) bool { return w.present != nil && w.present.Covers(revision) }

func (w *watcher) errorBefore(revision uint64) error {
	return fmt.Errorf("%s has not reached revision %d", w.name, revision)
}

// A follower delivers the changes of a cluster until the watch ends for good.
type follower func(ctx context.Context, cluster uint64, w *watcher) error

// startWatcher starts one that begins again, with another prefix, whenever the servers have forgotten its changes.
func (h *host) startWatcher(ctx context.Context, name string) {
	w := &watcher{name: name}
	h.watchers = append(h.watchers, w)
	h.start(func() {
		for seeded.Sleep(ctx, rand.N(100*time.Millisecond)) {
			read := newRead(model.Range{Prefix: h.drawPrefix(), Limit: 1, KeysOnly: true})
			isExact := rand.N(3) == 0 && h.world.Plan.KeepsCluster() // WatchKey can't be told the cluster of its revision.
			if isExact {
				read.Range.Prefix = seeded.OneOf(h.drawKey(), "a", prefixes[0]) // Many other keys begin with the last two.
			}
			if h.perform(ctx, name, h.viaClient, read, probeTimeout) != nil {
				continue
			}
			w.began = h.world.Now()
			after := read.Page.Revision
			if rand.N(3) == 0 && !h.world.Quiet {
				after -= min(after, rand.Uint64N(50))
			}
			w.present = h.world.Model.Watch(name, read.Range.Prefix, read.Page.Cluster, after)
			w.present.IsExact = isExact
			if rand.N(4) == 0 && h.world.Plan.KeepsCluster() { // It asks for the changes from now on.
				w.present.Reached, w.present.Latest = h.world.Model.Now().Revision, math.MaxUint64
			}
			follow := seeded.OneOf[follower](h.watchViaClient, httpTransport{h}.watch)
			switch err := follow(ctx, read.Page.Cluster, w); {
			case ctx.Err() != nil || err == nil:
			case isForgotten(err) && w.began < h.world.StrangerUntil: // Another cluster says so of every revision.
				h.world.Exempt(result.WatchForgotten)
			case isForgotten(err):
				h.world.Logf(name, "%v", err)
				w.present.Forgotten(w.waiting && h.world.Quiet)
			default:
				h.world.Fail(result.WatchComplete, "%s has ended with an undocumented error: %v", name, err)
			}
			w.present, w.waiting = nil, false
		}
	})
}

func isForgotten(err error) bool {
	return reasonOf(err) == protocol.Forgotten || reasonOf(err) == protocol.TooSlow
}

// checkEnd checks the reason for which a server has ended a stream.
func (l *Workload) checkEnd(w *watcher, err error) {
	if !isForgotten(err) && !l.mayFailWith(&request{Request: model.Request{Began: l.world.Now()}}, err) {
		l.world.Fail(result.RefusalsTrue, "%s has ended with %v", w.present.Name, err)
	}
}

// settleWatchers says that those that have long asked for the changes from now on have been answered.
func (l *Workload) settleWatchers() {
	for _, w := range l.watchers {
		if w.present != nil && l.world.Now()-w.began > 2*time.Second {
			w.present.Latest = min(w.present.Latest, l.world.Model.Now().Revision)
		}
	}
}

// takesBreak says now and then that a watcher stops, to continue after its last event a while later.
func (l *Workload) takesBreak() bool { return !l.hushed && rand.N(40) == 0 }

// watchViaClient leaves faults to the Go client.
func (h *host) watchViaClient(ctx context.Context, cluster uint64, w *watcher) error {
	for again := true; again; again = rand.N(4) > 0 {
		after := client.Page{Revision: w.present.Reached, Cluster: cluster}
		if w.present.Latest != 0 {
			after.Revision = client.Now
		} else if h.world.Plan.KeepsCluster() {
			after.Cluster = seeded.OneOf(cluster, 0)
		}
		changes := h.client.WatchAfter(ctx, w.present.Prefix, after)
		if w.present.IsExact {
			changes = h.client.WatchKey(ctx, w.present.Prefix, after.Revision)
		}
		for e, err := range changes {
			if err != nil {
				if reasonOf(err) == protocol.Forgotten && h.world.Quiet && w.present.Latest == 0 {
					h.checkNoneRemembers(w.present, cluster)
				}
				return err
			}
			item := model.Item{Key: e.Key, Value: model.Label(e.Value), Revision: e.Revision}
			if h.deliver(w, model.Event{Item: item, Deleted: e.Deleted, More: e.More}); h.takesBreak() {
				break
			}
		}
		seeded.Sleep(ctx, rand.N(2*time.Second))
	}
	return nil
}

// checkNoneRemembers checks a watch that the Go client has given up while no fault kept the client from any server.
func (h *host) checkNoneRemembers(w *model.Watch, cluster uint64) {
	h.world.Evaluate(result.RefusalsTrue)
	if m := h.findChange(w, cluster); m != nil {
		h.world.Fail(result.RefusalsTrue, "%s has ended with FORGOTTEN, and %s has its next change", w.Name, m.Name)
	}
}

// findChange returns a sound server that has the next change of a watch, or nil.
func (h *host) findChange(w *model.Watch, cluster uint64) *world.Machine {
	wanted := &api.WatchRequest{Prefix: w.Prefix, Exact: w.IsExact, After: new(w.Reached), Cluster: cluster}
	for _, m := range h.world.Members() {
		if !m.IsSound(h.address) {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		var response *api.WatchResponse
		if stream, err := api.NewKeyValueClient(h.connection(m.Address())).Watch(ctx, wanted); err == nil {
			response, _ = stream.Recv() // A refusal has no events.
		}
		cancel()
		if len(response.GetEvents()) > 0 {
			return m
		}
	}
	return nil
}

func (l *Workload) deliver(w *watcher, e model.Event) {
	l.world.Result.Events["events watched"]++
	w.present.Deliver(e)
}

// watch continues at any server after the last revision received.
func (t httpTransport) watch(ctx context.Context, cluster uint64, w *watcher) (err error) {
	for !isForgotten(err) && seeded.Sleep(ctx, rand.N(400*time.Millisecond)) {
		query := url.Values{"prefix": {w.present.Prefix}, "after": {fmt.Sprint(w.present.Reached)}}
		query.Set("exact", fmt.Sprint(w.present.IsExact))
		if rand.N(2) == 0 {
			query.Set("progress", "")
		}
		if w.present.Latest == math.MaxUint64 {
			query.Del("after")
		}
		to := destination{address: t.anyServer(), cluster: cluster}
		w.waiting, w.began = false, t.world.Now()
		err = t.readLines(ctx, t.newRequest(to, http.MethodGet, "/v1/watch", query, nil), w)
		t.checkEnd(w, err)
	}
	return err
}

// watchSilenceMax is when a watcher takes its connection for dead. A line of progress would have come by then.
const watchSilenceMax = 6 * time.Second

func (t httpTransport) readLines(ctx context.Context, sent *http.Request, w *watcher) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(watchSilenceMax, cancel)
	defer silence.Stop()
	response, err := t.http.Do(sent.WithContext(ctx))
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // it was only read
	if w.waiting = response.StatusCode == http.StatusOK; w.waiting {
		w.present.Latest = min(w.present.Latest, t.world.Model.Now().Revision)
	}
	for lines := json.NewDecoder(response.Body); !t.takesBreak(); silence.Reset(watchSilenceMax) {
		var line httpAnswer
		switch err := lines.Decode(&line); {
		case err != nil:
			return err
		case line.Error != nil:
			return line.Error
		case line.Progress:
			w.present.Progress(line.Revision)
		default:
			t.deliver(w, model.Event{Item: line.item(), Deleted: line.Deleted, More: line.More})
		}
	}
	return nil
}

func (h *host) startMirror(ctx context.Context, name string) {
	w, prefix := &watcher{name: name}, h.drawPrefix()
	h.watchers = append(h.watchers, w)
	h.start(func() {
		for now, err := range h.client.Mirror(ctx, prefix) {
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				h.world.Fail(result.WatchComplete, "%s has ended: %v", name, err)
			}
			if w.present = h.checkMirror(name, prefix, w.present, now.Revision, now.Items); h.takesBreak() {
				seeded.Sleep(ctx, rand.N(time.Second))
			}
		}
	})
}

// checkMirror checks the copy that a mirror has after an earlier one, or nil. The result stands for the new copy.
func (l *Workload) checkMirror(name, prefix string, before *model.Watch, revision uint64, items map[string]client.Item) *model.Watch {
	page := model.Page{Revision: revision}
	for _, key := range slices.Sorted(maps.Keys(items)) {
		page.Add(key, items[key].Value, items[key].Revision, 0)
	}
	l.world.Result.Events["states mirrored"]++
	return l.world.Model.Mirrored(name, prefix, before, page)
}

// checkWatchers returns an error unless all have the changes up to a revision.
func (l *Workload) checkWatchers(revision uint64) error {
	for _, w := range l.watchers {
		if !w.covers(revision) {
			return w.errorBefore(revision)
		}
	}
	return nil
}

// watch follows one stream, at least up to a revision.
func (t grpcTransport) watch(ctx context.Context, to destination, w *watcher, until uint64) error {
	wanted := &api.WatchRequest{Prefix: w.present.Prefix, After: new(w.present.Reached), Cluster: to.cluster}
	stream, err := api.NewKeyValueClient(t.connection(to.address)).Watch(ctx, wanted, grpc.WaitForReady(true))
	for again := err == nil; again; again = !w.present.Covers(until) {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		for _, e := range response.GetEvents() {
			got := e.GetItem()
			item := model.Item{Key: got.GetKey(), Value: model.Label(got.GetValue()), Revision: got.GetRevision()}
			t.deliver(w, model.Event{Item: item, Deleted: e.GetDeleted(), More: e.GetMore()})
		}
		w.present.Progress(response.GetRevision())
	}
	return err
}
