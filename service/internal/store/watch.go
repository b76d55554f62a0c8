package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/service/internal/poll"
	"github.com/driftless-raft/driftless/service/internal/port"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

const (
	// watchBatchEvents is how many changes are read from the history at a time.
	watchBatchEvents = 512
	// unmatchedMax is after how many changes of other keys a watcher gets an empty response with the present
	// revision, unless there are many watchers: see [changesPerProgress].
	// Without it, the history might no longer reach back to where the watcher would continue.
	unmatchedMax = 1000
	// slowWatcherInterval is how often the server checks whether the history still has the next change for a watcher
	// that reads nothing.
	slowWatcherInterval = time.Second
)

// Watch implements [api.KeyValueServer].
func (s *Store) Watch(r *api.WatchRequest, stream grpc.ServerStreamingServer[api.WatchResponse]) error {
	if !r.GetHeartbeats() {
		port.KeepAlive(stream.Context()) // A proxy would close the connection of an idle watch.
	}
	return s.SendChanges(stream.Context(), r, false, stream.Send)
}

// A watcher pulls its changes from the store's history, so that a slow watcher costs no more than a fast one.
type watcher struct {
	*Store
	prefix  string
	exact   bool   // it is sent no longer keys
	after   uint64 // all changes up to this revision are sent, or of other keys
	sent    uint64 // the revision of the last response
	matched uint64 // the revision of the last change with the prefix, or the first one
	events  []kv.Event
	// keepAlive: an empty response is sent when there was none for a while, because proxies close idle connections.
	keepAlive bool
	listener  heartbeatListener // nil unless the client has asked for heartbeats
}

// SendChanges sends changes until the context or the server ends, sending fails, or the watcher is too slow. The last send
// may still be in progress when it returns.
func (s *Store) SendChanges(
	ctx context.Context, r *api.WatchRequest, keepAlive bool, send func(*api.WatchResponse) error,
) error {
	// Tracking begins first, so that it covers all changes after the present revision.
	s.machine.withSleepers(func(all *sleepers) { all.track(r.GetPrefix()) })
	defer s.machine.withSleepers(func(all *sleepers) { all.untrack(r.GetPrefix()) })
	after, err := s.FirstRevision(ctx, r)
	isLeaderless := errors.Is(err, errLeaderSilent)
	if err != nil && !isLeaderless {
		return err
	}
	w := watcher{Store: s, prefix: r.GetPrefix(), after: s.progress.skip(r.GetPrefix(),
		after), matched: after, keepAlive: keepAlive}
	w.exact = r.GetExact()
	if isLeaderless {
		return w.sendRest(ctx, after, send)
	}
	if r.GetHeartbeats() {
		var leave func()
		w.listener, leave = s.heartbeats.join()
		defer leave()
	}
	responses, failed := make(chan *api.WatchResponse), make(chan error, 1)
	defer close(responses)
	go func() {
		for response := range responses {
			if err := send(response); err != nil {
				failed <- err
				return
			}
		}
	}()
	return w.run(ctx, responses, failed)
}

// FirstRevision returns the revision after which a watch begins. A revision that the store has not reached, or of
// another cluster, is refused: the watcher would miss all changes until the store reaches it.
func (s *Store) FirstRevision(ctx context.Context, r *api.WatchRequest) (uint64, error) {
	own, err := s.requests.Cluster(ctx)
	if err != nil {
		return 0, err
	}
	if err := s.requests.AdmitCall(ctx, hosting.Store, nil); err != nil {
		return 0, err
	}
	view := s.machine.View()
	if r.GetCluster() != 0 && r.GetCluster() != own {
		return 0, apierror.New(protocol.Forgotten,
			fmt.Sprintf("revision %d belongs to cluster %016x, and this is cluster %016x: read again, and watch from there",
				r.GetAfter(), r.GetCluster(), own),
			"oldest", fmt.Sprint(view.Revision()), protocol.ServerCluster, fmt.Sprintf("%016x", own))
	}
	if r.After != nil && r.GetAfter() <= view.Revision() {
		// Otherwise a client that other servers refuse would return here again and again.
		return r.GetAfter(), s.checkLeader(ctx)
	}
	view, err = s.requests.View(ctx, api.Freshness_LINEARIZABLE, 0) // this server may lag behind
	switch {
	case err != nil:
		return 0, err
	case r.After == nil:
		return view.Revision(), nil
	case r.GetAfter() > view.Revision():
		return 0, apierror.New(protocol.Forgotten,
			fmt.Sprintf("revision %d is later than the store's, %d: it belongs to another cluster, "+
				"or to the time before a restore: read again, and watch from there",
				r.GetAfter(), view.Revision()), "oldest", fmt.Sprint(view.Revision()), protocol.ServerCluster,
			fmt.Sprintf("%016x", own))
	}
	return r.GetAfter(), nil
}

// sendRest sends the changes that a server without a leader has, since it may be the only one that remembers them.
func (w *watcher) sendRest(ctx context.Context, sent uint64, send func(*api.WatchResponse) error) error {
	for {
		response, err := w.next(ctx)
		if err != nil {
			return err
		}
		if response.GetRevision() <= sent {
			return errLeaderSilent
		}
		if err := send(response); err != nil {
			return err
		}
		sent = response.GetRevision()
	}
}

// run hands over one response after another.
func (w *watcher) run(ctx context.Context, responses chan<- *api.WatchResponse, failed <-chan error) error {
	var sentAt time.Time // of the last response
	for {
		response, err := w.next(ctx)
		if err != nil {
			return err
		}
		response.Heartbeats = sentAt.IsZero() && w.listener != nil
		due := sentAt.IsZero() || w.keepAlive && time.Since(sentAt) >= requests.LeaderSilenceMax
		if due || len(response.Events) > 0 || response.Revision-w.sent >= unmatchedMax {
			sentAt, err = time.Now(), w.deliver(ctx, response, responses, failed)
		}
		for err == nil {
			var heartbeat *api.WatchResponse
			heartbeat, err = w.sleep(ctx, sentAt)
			if err != nil || heartbeat == nil {
				break
			}
			err = w.deliver(ctx, heartbeat, responses, failed)
		}
		if err != nil {
			return err
		}
	}
}

// sleep returns when there may be changes to send, or the watch must end. It also returns with a heartbeat, for which
// the watcher need not ask the server's main loop.
func (w *watcher) sleep(ctx context.Context, sentAt time.Time) (heartbeat *api.WatchResponse, err error) {
	var keepAlive <-chan time.Time
	if w.keepAlive {
		keepAlive = time.After(requests.LeaderSilenceMax - time.Since(sentAt))
	}
	var own *sleeper
	silences := w.leaderSilences.Load()
	w.machine.withSleepers(func(all *sleepers) { own = all.add(w.prefix, w.after) })
	select {
	case <-own.woken:
	case <-keepAlive:
	case members := <-w.listener:
		heartbeat = &api.WatchResponse{Cluster: w.cluster(), MembersChecksum: members}
	case <-w.requests.Ended():
		err = apierror.Of(&server.Error{Err: server.ErrClosed})
	case <-ctx.Done():
		err = ctx.Err()
	}
	w.machine.withSleepers(func(all *sleepers) { all.wake(own) })
	w.after = own.revision
	if err == nil && w.leaderSilences.Load() != silences {
		return nil, errLeaderSilent
	}
	if heartbeat != nil {
		heartbeat.Revision = w.after
	}
	return heartbeat, err
}

// tendWatchers ends the sleeping watchers if no leader is heard. Otherwise each would need a timer.
func (s *Store) tendWatchers(ctx context.Context) {
	for poll.Pause(ctx, requests.LeaderSilenceMax) == nil {
		sleeping := false
		s.machine.withSleepers(func(all *sleepers) { sleeping = all.byAge.Len() > 0 })
		if sleeping && !s.requests.HearsLeader(ctx) {
			s.leaderSilences.Add(1)
			s.machine.withSleepers((*sleepers).wakeAll)
		}
	}
}

var errLeaderSilent = apierror.New(protocol.NoLeader,
	"this server has not heard from a leader for a while: resume the watch at another server")

// checkLeader returns an error if this server may miss changes for good: it was cut off from the others, or removed.
func (s *Store) checkLeader(ctx context.Context) error {
	if !s.requests.HearsLeader(ctx) && ctx.Err() == nil {
		return errLeaderSilent
	}
	return ctx.Err()
}

// deliver waits until the sender takes a response, as long as the history has the change after it.
func (w *watcher) deliver(
	ctx context.Context, response *api.WatchResponse, responses chan<- *api.WatchResponse, failed <-chan error,
) error {
	ticker := time.NewTicker(slowWatcherInterval)
	defer ticker.Stop()
	for {
		select {
		case responses <- response:
			if len(response.GetEvents()) == 0 {
				w.progress.record(w.prefix, unchangedRange{w.matched, w.after})
			}
			w.sent = response.Revision
			return nil
		case err := <-failed:
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
			if _, err := w.pull(ctx, 0); err != nil {
				if reason, _ := errorinfo.Reason(err); reason == protocol.Forgotten {
					return apierror.New(protocol.TooSlow,
						"the watcher was too slow, and the next change has been compacted: read again, and watch from there")
				}
				return err
			}
		}
	}
}

// next returns the changes since the last response, which may be none.
func (w *watcher) next(ctx context.Context) (*api.WatchResponse, error) {
	events, err := w.pull(ctx, watchBatchEvents)
	if err != nil {
		return nil, err
	}
	response := &api.WatchResponse{Cluster: w.cluster()}
	bytes, whole := 0, len(events)
	for whole > 0 && events[whole-1].More { // A response ends with a transaction.
		whole--
	}
	var open *api.Event // the last one with the prefix, while its transaction continues
	for i := range events[:whole] {
		e := &events[i]
		w.after = e.Revision
		if strings.HasPrefix(e.Key, w.prefix) {
			w.matched = e.Revision
		}
		if w.matched == e.Revision && (!w.exact || e.Key == w.prefix) {
			if open != nil {
				open.More = true
			}
			open = &api.Event{Item: operations.ItemOf(&e.Item), Deleted: e.Deleted}
			response.Events = append(response.Events, open)
			bytes += len(e.Key) + len(e.Value)
		}
		if e.More {
			continue
		}
		open = nil
		if bytes > operations.PageBytes() {
			break
		}
	}
	response.Revision = w.after
	clear(events)
	return response, nil
}

// pull reads events from the store's history, from the first that may have the prefix. With a limit of 0, it only checks
// that it could.
func (w *watcher) pull(ctx context.Context, limit int) ([]kv.Event, error) {
	var forgotten error
	err := w.server.Read(ctx, raft.Stale, func() {
		if w.after == 0 { // It stands for the empty store, wherever this cluster has begun to count.
			w.after = w.origin()
		}
		var after uint64
		w.machine.withSleepers(func(all *sleepers) { after = all.skip(w.prefix, w.after) })
		w.events, forgotten = w.Store.events(w.events[:0], after, limit)
		if limit > 0 {
			w.after = after
		}
	})
	if err == nil {
		err = forgotten
	}
	return w.events, apierror.Of(err)
}
