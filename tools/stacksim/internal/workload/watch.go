package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/history"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// A watcher reads a page and follows the changes after it. It begins again whenever the servers have forgotten them.
type watcher struct {
	name, prefix string
	read         route
	// follow records changes until the watch ends for good.
	follow  func(context.Context, *history.Page, *history.Watch) error
	present *history.Watch
}

func (l *Workload) startWatcher(ctx context.Context, w *watcher) {
	l.watchers = append(l.watchers, w)
	l.start(func() {
		for seeded.Sleep(ctx, rand.N(100*time.Millisecond)) {
			read := l.newRequest(w.name, linearizability.Get, "")
			read.Page = &history.Page{Prefix: w.prefix}
			if l.perform(ctx, w.read, read, probeTimeout) != nil {
				continue
			}
			w.present = l.world.History.Watch(read.Operation)
			switch err := w.follow(ctx, read.Page, w.present); {
			case ctx.Err() != nil:
			case isForgotten(err):
				l.world.Logf(w.name, "%v", err)
				l.world.Result.Exemptions[result.WatchForgotten]++
			default:
				l.world.Fail(result.WatchComplete, "%s has ended with an undocumented error: %v", w.name, err)
			}
		}
	})
}

func isForgotten(err error) bool {
	return reasonOf(err) == protocol.Forgotten || reasonOf(err) == protocol.TooSlow
}

// watchViaClient leaves faults to the Go client. Now and then it stops, and continues after its last event a while
// later.
func (h *host) watchViaClient(ctx context.Context, page *history.Page, w *history.Watch) error {
	for {
		after := client.Page{Revision: w.Reached, Cluster: page.Cluster}
		for e, err := range h.client.WatchAfter(ctx, page.Prefix, after) {
			if err != nil {
				return err
			}
			h.world.History.Deliver(w, history.Change{
				Revision: e.Revision, Key: e.Key, Value: history.Label(e.Value), Deleted: e.Deleted,
			})
			if rand.N(100) == 0 {
				break
			}
		}
		seeded.Sleep(ctx, rand.N(2*time.Second))
	}
}

// watch continues at any server after the last revision received.
func (t httpTransport) watch(ctx context.Context, page *history.Page, w *history.Watch) (err error) {
	for !isForgotten(err) && seeded.Sleep(ctx, rand.N(400*time.Millisecond)) {
		query := url.Values{"prefix": {page.Prefix}, "after": {fmt.Sprint(w.Reached)}}
		if rand.N(2) == 0 {
			query.Set("progress", "")
		}
		to := destination{address: t.anyServer(), cluster: page.Cluster}
		err = t.readLines(ctx, t.newRequest(to, http.MethodGet, "/v1/watch", query, nil), w)
	}
	return err
}

// watchSilenceMax is when a watcher takes its connection for dead. A line of progress would have come by then.
const watchSilenceMax = 6 * time.Second

func (t httpTransport) readLines(ctx context.Context, sent *http.Request, w *history.Watch) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(watchSilenceMax, cancel)
	defer silence.Stop()
	response, err := t.http.Do(sent.WithContext(ctx))
	if err != nil {
		return err
	}
	defer response.Body.Close() //nolint:errcheck // it was only read
	for lines := json.NewDecoder(response.Body); ; silence.Reset(watchSilenceMax) {
		var line httpAnswer
		switch err := lines.Decode(&line); {
		case err != nil:
			return err
		case line.Error != nil:
			return line.Error
		case line.Progress:
			w.Reached = line.Revision
		default:
			t.world.History.Deliver(w, history.Change{
				Revision: line.Revision, Key: line.Key, Value: history.Label([]byte(line.Value)), Deleted: line.Deleted,
			})
		}
	}
}
