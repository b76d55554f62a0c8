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
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// A watcher follows the changes of a prefix, or mirrors it.
type watcher struct {
	name    string
	present *model.Watch // nil while it reads the keys
	// waiting says that it has a stream which it reads, as far as it can tell.
	waiting bool
	began   time.Duration
	// forgottenAt is when the Go client has last ended its watch, since no server had the next change.
	forgottenAt time.Duration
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
			if h.perform(ctx, name, h.viaClient, read, probeTimeout) != nil {
				continue
			}
			w.began = h.world.Now()
			after := read.Page.Revision
			if rand.N(3) == 0 && !h.world.Quiet {
				after -= min(after, rand.Uint64N(50))
			}
			w.present = h.world.Model.Watch(name, read.Range.Prefix, read.Page.Cluster, after)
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
		for e, err := range h.client.WatchAfter(ctx, w.present.Prefix, after) {
			if err != nil {
				if reasonOf(err) == protocol.Forgotten {
					w.forgottenAt = h.world.Now()
					h.checkNoneRemembers(w, cluster)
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

// checkNoneRemembers asks each running server for the change that the Go client has given up. Under a fault, the client
// may not have reached the one that has it.
func (h *host) checkNoneRemembers(w *watcher, cluster uint64) {
	if !h.world.Quiet || w.present.Latest != 0 {
		return
	}
	wanted := &api.WatchRequest{Prefix: w.present.Prefix, After: new(w.present.Reached), Cluster: cluster}
	for _, m := range h.world.Members() {
		if m.Process == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		stream, err := api.NewKeyValueClient(h.connection(m.Address())).Watch(ctx, wanted)
		if err == nil {
			h.world.Evaluate(result.RefusalsTrue)
			if response, _ := stream.Recv(); len(response.GetEvents()) > 0 {
				h.world.Fail(result.RefusalsTrue, "%s has ended with FORGOTTEN, and %s has its next change", w.name, m.Name)
			}
		}
		cancel()
	}
}

func (l *Workload) deliver(w *watcher, e model.Event) {
	l.world.Result.Events["events watched"]++
	w.present.Deliver(e)
}

// watch continues at any server after the last revision received.
func (t httpTransport) watch(ctx context.Context, cluster uint64, w *watcher) (err error) {
	for !isForgotten(err) && seeded.Sleep(ctx, rand.N(400*time.Millisecond)) {
		query := url.Values{"prefix": {w.present.Prefix}, "after": {fmt.Sprint(w.present.Reached)}}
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
			page := model.Page{Revision: now.Revision}
			for _, key := range slices.Sorted(maps.Keys(now.Items)) {
				page.Add(key, now.Items[key].Value, now.Items[key].Revision, 0)
			}
			h.world.Result.Events["states mirrored"]++
			if w.present = h.world.Model.Mirrored(name, prefix, w.present, page); h.takesBreak() {
				seeded.Sleep(ctx, rand.N(time.Second))
			}
		}
	})
}

// MirrorEverywhere adds as many mirrors as there are servers, if the seed watches at all. A client takes the servers in
// turn, so the failure of any server is likely to meet one.
func (l *Workload) MirrorEverywhere() (stop func()) {
	before := len(l.watchers)
	if before == 0 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	h := seeded.OneOf(l.hosts...)
	for n := range l.world.Members() {
		h.startMirror(ctx, fmt.Sprint("added-mirror-", n+1))
	}
	l.AwaitService()
	return func() {
		cancel()
		l.watchers = l.watchers[:before]
	}
}

// shortHistoryMax is the most changes that are written before a client has left a silent server.
const shortHistoryMax = 30

// OutrunWatchers begins more writes than a short history keeps, so that the running servers forget where a watcher is
// held up. They run beside the quiet rounds, whose deadlines must count from the fault.
func (l *Workload) OutrunWatchers(timeout time.Duration) (wait func()) {
	var writer sync.WaitGroup
	if kept := l.world.Plan.Cluster.Events; len(l.watchers) > 0 && kept <= shortHistoryMax {
		l.world.Result.Events["attempts to outrun watchers"]++
		writer.Go(func() {
			l.process.Enter()
			for range kept + 1 {
				_ = l.Write(context.Background(), plan.GoClient, 0, timeout) // The model has it.
			}
		})
	}
	return writer.Wait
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

// forgottenDelay is how much longer than a quiet round a watch may take to end, while a server is silent.
const forgottenDelay = 13 * time.Second

// checkLateWatchers waits, and returns an error unless each watcher that lacks a revision had the manual's reason: only
// a silent server could still have its next change. Such a watch ends with FORGOTTEN. One that just continues was late.
func (l *Workload) checkLateWatchers(revision uint64) error {
	late := slices.DeleteFunc(slices.Clone(l.watchers), func(w *watcher) bool { return w.covers(revision) })
	since := l.world.Now() - time.Second // One that has just ended may still be reading its keys.
	time.Sleep(forgottenDelay)
	l.world.Result.Events["watches that wait for a silent server"] += len(late)
	for _, w := range late {
		if w.forgottenAt < since || !w.covers(revision) {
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
