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
	tracked *model.Watch // tracked is the model's view of the running watch, or nil between two watches.
	// waiting says that the watcher has an open HTTP stream, as far as the watcher can tell.
	waiting bool
	began   time.Duration
	server  *world.Machine // An HTTP watcher is connecting or connected to this server, which is nil at other times.
}

func (w *watcher) covers(revision uint64) bool { return w.tracked != nil && w.tracked.Covers(revision) }

func (w *watcher) errorBefore(revision uint64) error {
	return fmt.Errorf("%s has not reached revision %d", w.name, revision)
}

// A watchFunc delivers a cluster's changes to a watcher, and resumes after interruptions. It returns an error if
// the watch can't continue, and may return nil at any time to let the watcher start a new watch.
type watchFunc func(ctx context.Context, cluster uint64, w *watcher) error

// startWatcher starts a goroutine that watches a random prefix or key. When the watch ends, for example because
// the servers have discarded the history that it needs, the goroutine starts a new watch.
func (h *host) startWatcher(ctx context.Context, name string) {
	w := &watcher{name: name}
	h.watchers = append(h.watchers, w)
	h.start(func() {
		for seeded.Sleep(ctx, rand.N(100*time.Millisecond)) {
			read := newRead(model.Range{Prefix: h.drawPrefix(), Limit: 1, KeysOnly: true})
			// WatchKey takes no cluster ID, so it is used only if the cluster is never replaced.
			isExact := rand.N(3) == 0 && h.world.Plan.KeepsCluster()
			if isExact {
				read.Range.Prefix = seeded.OneOf(h.drawKey(), "a", prefixes[0]) // The last two keys are prefixes of many other keys.
			}
			if h.perform(ctx, name, h.viaClient, read, probeTimeout) != nil {
				continue
			}
			w.began = h.world.Now()
			after := read.Page.Revision
			if rand.N(3) == 0 && !h.world.Quiet {
				after -= min(after, rand.Uint64N(50))
			}
			w.tracked = h.world.Model.Watch(name, read.Range.Prefix, read.Page.Cluster, after)
			w.tracked.IsExact = isExact
			if rand.N(4) == 0 && h.world.Plan.KeepsCluster() { // Watch from now on. The model learns the start revision later.
				w.tracked.Reached, w.tracked.Latest = h.world.Model.CurrentState().Revision, math.MaxUint64
			}
			follow := seeded.OneOf[watchFunc](h.watchViaClient, httpTransport{h}.watch)
			switch err := follow(ctx, read.Page.Cluster, w); {
			case ctx.Err() != nil || err == nil:
			case isForgotten(err) && w.began < h.world.ForeignServerUntil: // A server of another cluster may have answered the watch.
				h.world.Exempt(result.WatchHistoryLost)
			case isForgotten(err):
				h.world.Logf(name, "%v", err)
				w.tracked.CheckHistoryLost(w.waiting && h.world.Quiet)
			default:
				h.world.Fail(result.WatchComplete, "%s has ended with an undocumented error: %v", name, err)
			}
			w.tracked, w.waiting = nil, false
		}
	})
}

func isForgotten(err error) bool {
	return ReasonOf(err) == protocol.Forgotten || ReasonOf(err) == protocol.TooSlow
}

// checkEnd checks that the error with which a server has ended a watch stream is plausible.
func (wl *Workload) checkEnd(w *watcher, err error) {
	if !isForgotten(err) && !wl.mayFailWith(&request{Request: model.Request{Began: wl.world.Now()}}, err) {
		wl.world.Fail(result.RefusalsTrue, "%s has ended with %v", w.tracked.Name, err)
	}
}

// settleWatchers bounds the unknown start revision of the watches that were requested without a revision. If such a
// watch was requested over two seconds ago, the model may assume that it started no later than the current revision.
func (wl *Workload) settleWatchers() {
	for _, w := range wl.watchers {
		if w.tracked != nil && wl.world.Now()-w.began > 2*time.Second {
			w.tracked.Latest = min(w.tracked.Latest, wl.world.Model.CurrentState().Revision)
		}
	}
}

// takesBreak decides at random whether a watcher stops reading for a while, and later resumes after the last change that it received.
func (wl *Workload) takesBreak() bool { return !wl.paused && rand.N(40) == 0 }

// watchViaClient watches through the Go client, which is responsible for reconnecting after faults.
func (h *host) watchViaClient(ctx context.Context, cluster uint64, w *watcher) error {
	for again := true; again; again = rand.N(4) > 0 {
		after := client.Page{Revision: w.tracked.Reached, Cluster: cluster}
		if w.tracked.Latest != 0 {
			after.Revision = client.Now
		} else if h.world.Plan.KeepsCluster() {
			after.Cluster = seeded.OneOf(cluster, 0)
		}
		changes := h.client.WatchAfter(ctx, w.tracked.Prefix, after)
		if w.tracked.IsExact {
			changes = h.client.WatchKey(ctx, w.tracked.Prefix, after.Revision)
		}
		for e, err := range changes {
			if err != nil {
				if ReasonOf(err) == protocol.Forgotten && h.world.Quiet && w.tracked.Latest == 0 {
					h.checkNoneRemembers(w.tracked, cluster)
				}
				return err
			}
			item := model.Item{Key: e.Key, Value: model.Fingerprint(e.Value), Revision: e.Revision}
			if h.deliver(w, model.Event{Item: item, Deleted: e.Deleted, More: e.More}); h.takesBreak() {
				break
			}
		}
		seeded.Sleep(ctx, rand.N(2*time.Second))
	}
	return nil
}

// checkNoneRemembers is called when the Go client has ended a watch with FORGOTTEN although it could reach every server. The run
// fails if a server still has the watch's next change.
func (h *host) checkNoneRemembers(w *model.Watch, cluster uint64) {
	h.world.Evaluate(result.RefusalsTrue)
	if m := h.findChange(w, cluster); m != nil {
		h.world.Fail(result.RefusalsTrue, "%s has ended with FORGOTTEN, and %s has its next change", w.Name, m.Name)
	}
}

// findChange returns a healthy server that still has the next change of a watch, or nil if there is none.
func (h *host) findChange(w *model.Watch, cluster uint64) *world.Machine {
	wanted := &api.WatchRequest{Prefix: w.Prefix, Exact: w.IsExact, After: new(w.Reached), Cluster: cluster}
	for _, m := range h.world.Members() {
		if !m.CanServe(h.address) {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		var response *api.WatchResponse
		if stream, err := api.NewKeyValueClient(h.connection(m.Address())).Watch(ctx, wanted); err == nil {
			response, _ = stream.Recv() // After an error, the nil response has no events.
		}
		cancel()
		if len(response.GetEvents()) > 0 {
			return m
		}
	}
	return nil
}

func (wl *Workload) deliver(w *watcher, e model.Event) {
	wl.world.Result.Events["events watched"]++
	w.tracked.Deliver(e)
}

// watch watches over HTTP until the context ends or a server no longer has the next change. When a stream ends
// for another reason, the watch resumes at a random server after the last revision received.
func (t httpTransport) watch(ctx context.Context, cluster uint64, w *watcher) (err error) {
	for !isForgotten(err) && seeded.Sleep(ctx, rand.N(400*time.Millisecond)) {
		query := url.Values{"prefix": {w.tracked.Prefix}, "after": {fmt.Sprint(w.tracked.Reached)}}
		query.Set("exact", fmt.Sprint(w.tracked.IsExact))
		if rand.N(2) == 0 {
			query.Set("progress", "")
		}
		if w.tracked.Latest == math.MaxUint64 {
			query.Del("after")
		}
		w.server = t.anyMember()
		to := destination{address: w.server.Address(), cluster: cluster}
		w.waiting, w.began = false, t.world.Now()
		err = t.readLines(ctx, t.newRequest(to, http.MethodGet, "/v1/watch", query, nil), w)
		w.server = nil
		t.checkEnd(w, err)
	}
	return err
}

// watchSilenceMax is how long an HTTP watcher waits for a line before it reconnects. If the watcher has asked
// for progress lines, a healthy server sends a line at least every 5 seconds.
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
	defer response.Body.Close() //nolint:errcheck // Closing a response body can't lose data.
	if w.waiting = response.StatusCode == http.StatusOK; w.waiting {
		w.tracked.Latest = min(w.tracked.Latest, t.world.Model.CurrentState().Revision)
	}
	for lines := json.NewDecoder(response.Body); !t.takesBreak(); silence.Reset(watchSilenceMax) {
		var line httpAnswer
		switch err := lines.Decode(&line); {
		case err != nil:
			return err
		case line.Error != nil:
			return line.Error
		case line.Progress:
			w.tracked.Progress(line.Revision)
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
		for again := true; again; {
			again = h.mirror(ctx, w, prefix)
		}
	})
}

// mirror checks the copies of a mirror until it ends, and reports whether a new client must continue it.
func (h *host) mirror(ctx context.Context, w *watcher, prefix string) (again bool) {
	c := h.client
	for now, err := range c.Mirror(ctx, prefix) {
		if ctx.Err() != nil || h.replaceIfRefused(c, err) {
			break
		}
		if err != nil {
			h.world.Fail(result.WatchComplete, "%s has ended: %v", w.name, err)
		}
		if w.tracked = h.checkMirror(w.name, prefix, w.tracked, now.Revision, now.Items); h.takesBreak() {
			seeded.Sleep(ctx, rand.N(time.Second))
		}
	}
	return ctx.Err() == nil
}

// checkMirror checks a mirror's keys against the model. Pass the previous call's result as before, or nil for the first call.
func (wl *Workload) checkMirror(name, prefix string, before *model.Watch, revision uint64, items map[string]client.Item) *model.Watch {
	page := model.Page{Revision: revision}
	for _, key := range slices.Sorted(maps.Keys(items)) {
		page.Add(key, items[key].Value, items[key].Revision, 0)
	}
	wl.world.Result.Events["states mirrored"]++
	return wl.world.Model.CheckMirror(name, prefix, before, page)
}

// checkWatchers returns an error unless every watcher has received all changes up to the revision.
func (wl *Workload) checkWatchers(revision uint64) error {
	for _, w := range wl.watchers {
		if w.covers(revision) {
			continue
		}
		// An HTTP watcher draws its servers at random, so it may wait for a dead server many times in a row.
		if w.server != nil && w.server.Process == nil {
			wl.world.RestartAwaitTimeout()
		}
		return w.errorBefore(revision)
	}
	return nil
}

// watch reads one gRPC watch stream until the watcher has all changes up to the revision until.
func (t grpcTransport) watch(ctx context.Context, to destination, w *watcher, until uint64) error {
	wanted := &api.WatchRequest{Prefix: w.tracked.Prefix, After: new(w.tracked.Reached), Cluster: to.cluster}
	stream, err := api.NewKeyValueClient(t.connection(to.address)).Watch(ctx, wanted, grpc.WaitForReady(true))
	for again := err == nil; again; again = !w.tracked.Covers(until) {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		for _, e := range response.GetEvents() {
			got := e.GetItem()
			item := model.Item{Key: got.GetKey(), Value: model.Fingerprint(got.GetValue()), Revision: got.GetRevision()}
			t.deliver(w, model.Event{Item: item, Deleted: e.GetDeleted(), More: e.GetMore()})
		}
		w.tracked.Progress(response.GetRevision())
	}
	return err
}
