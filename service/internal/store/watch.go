package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/service/internal/poll"
	"github.com/driftless-raft/driftless/service/internal/port"
	"github.com/driftless-raft/driftless/service/internal/requests"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

// Watches
//
// A server may have thousands of watches, and any of their clients may stop reading. A queue for each watch would let
// such a client use up the server's memory, or hold up the commands. So nothing is pushed to a watcher. The store keeps
// one bounded history of its latest changes, and each watcher keeps only its position, and pulls from the history at
// its own pace:
//
//	+--> next: read the history after the position
//	|      |
//	|      v
//	|    deliver: wait until the sending goroutine takes the response
//	|      |
//	|      v
//	+--- sleep: wait until the prefix has changed, or the client is due a response
//
// The invariants are:
//
//   - A watch delivers every change with its prefix after its first revision, once and in order, or else it ends with
//     an error. If the history has lost a change that the watch needs, the error is FORGOTTEN or TOO_SLOW.
//   - A response never ends in the middle of a transaction. Its revision is one from which the client can resume.
//   - An idle watch ends with NO_LEADER if its server has long heard from no leader, because it might otherwise wait
//     for ever for changes that only other servers get.
//
// watchsleepers.go explains how watchers sleep, and how they skip the changes of other keys.

const (
	// watchBatchEvents is how many changes a watcher reads from the history at a time.
	watchBatchEvents = 512
	// responsesPerPage says into how many responses a page of changes is divided. A slow watcher holds several encoded
	// responses, so they must be short. Reading as little at a time would let a watcher fall behind on a busy server,
	// because each read waits for the main loop.
	responsesPerPage = 64
	// unmatchedMax is how many changes of other keys may pass before a watcher is sent an empty response with the
	// present revision. Without that response, the history might no longer reach back to where the client would resume.
	// If there are many watchers, the response may come later: see [changesPerProgress].
	unmatchedMax = 1000
	// slowWatcherInterval is how often a watcher whose client reads nothing checks that the history still has its next
	// change.
	slowWatcherInterval = time.Second
)

// Watch implements [api.KeyValueServer]. It streams changes as [Store.SendChanges] describes.
func (s *Store) Watch(r *api.WatchRequest, stream grpc.ServerStreamingServer[api.WatchResponse]) error {
	if !r.GetHeartbeats() {
		// Without heartbeats or pings, a proxy would close the connection of an idle watch.
		port.KeepAlive(stream.Context())
	}
	return s.SendChanges(stream.Context(), r, false, stream.Send)
}

// A watchedKeys is the prefix of a watch. It stands for all keys that begin with text or, if isExact, only for the key
// that equals text.
type watchedKeys struct {
	text    string
	isExact bool
}

func (k watchedKeys) has(key string) bool {
	return key == k.text || !k.isExact && strings.HasPrefix(key, k.text)
}

// A watcher is the state of one watch. It pulls its changes from the store's history, so that a slow watcher costs no
// more than a fast one.
type watcher struct {
	*Store
	prefix watchedKeys
	// after is the watcher's position: each change up to this revision has been put into a response, is pending, or is
	// of another key.
	after uint64
	// sent is the revision of the last response.
	sent uint64
	// matched is the revision of the last change with the prefix, or else the revision after which the watch began.
	matched uint64
	// events is the buffer that each pull reuses.
	events []kv.Event
	// pending is the part of events that has yet to be put into a response. It consists of whole transactions.
	pending []kv.Event
	// keepAlive says that an empty response is sent whenever the watch has been idle for a while, because proxies close
	// idle connections.
	keepAlive bool
	// listener is nil unless the client has asked for heartbeats.
	listener heartbeatListener
}

// SendChanges runs a watch, and passes each of its responses to send. The first response comes as soon as the watch has
// begun, even if it has no events. With keepAlive, an empty response also follows each idle period of
// [requests.LeaderSilenceMax].
//
// SendChanges blocks until the watch fails, and never returns nil. The watch fails if [Store.FirstRevision] refuses it,
// if the context or the server ends, if send fails, if the server has long heard from no leader, or if the history no
// longer has a change that the watch needs. A server that has no leader from the start first sends the changes that it
// has, if any.
//
// send may be called in another goroutine, and its last call may still be in progress when SendChanges returns.
func (s *Store) SendChanges(
	ctx context.Context, r *api.WatchRequest, keepAlive bool, send func(*api.WatchResponse) error,
) error {
	prefix := watchedKeys{text: r.GetPrefix(), isExact: r.GetExact()}
	// Tracking begins before the first revision is chosen, so that it covers all changes after the present revision.
	s.machine.withSleepers(func(all *sleepers) { all.track(prefix) })
	defer s.machine.withSleepers(func(all *sleepers) { all.untrack(prefix) })
	after, err := s.FirstRevision(ctx, r)
	isLeaderless := errors.Is(err, errLeaderSilent)
	if err != nil && !isLeaderless {
		return err
	}
	w := watcher{Store: s, prefix: prefix, after: s.progress.skip(prefix, after), matched: after, keepAlive: keepAlive}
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

// listAgain is the advice for a watch that can't continue. Reading a single key would not help, because that returns the
// revision of the key's last change, which may be older than the history.
const listAgain = "list the keys again, and watch after the revision of the list"

// FirstRevision admits a watch, and returns the revision after which the watch begins. If the request names none, that
// is the store's revision after a linearizable read.
//
// A revision that belongs to another cluster, or that the store has not reached even after such a read, is refused with
// FORGOTTEN, because the watcher would miss all changes until the store reaches it. If the store has reached the
// requested revision but the server has long heard from no leader, FirstRevision returns the revision together with
// NO_LEADER. It does not check that the history reaches back to the revision.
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
			fmt.Sprintf("revision %d belongs to cluster %016x, and this is cluster %016x: %s",
				r.GetAfter(), r.GetCluster(), own, listAgain),
			"oldest", fmt.Sprint(view.Revision()), protocol.ServerCluster, fmt.Sprintf("%016x", own))
	}
	if r.After != nil && r.GetAfter() <= view.Revision() {
		// Without the check for a leader, a client that other servers refuse would return here again and again.
		return r.GetAfter(), s.checkLeader(ctx)
	}
	// This server may lag behind, so it catches up before it chooses a revision or refuses the requested one.
	view, err = s.requests.View(ctx, api.Freshness_LINEARIZABLE, 0)
	switch {
	case err != nil:
		return 0, err
	case r.After == nil:
		return view.Revision(), nil
	case r.GetAfter() > view.Revision():
		return 0, apierror.New(protocol.Forgotten,
			fmt.Sprintf("revision %d is later than the store's, %d: it belongs to another cluster, "+
				"or to the time before a restore: %s", r.GetAfter(), view.Revision(), listAgain),
			"oldest", fmt.Sprint(view.Revision()), protocol.ServerCluster, fmt.Sprintf("%016x", own))
	}
	return r.GetAfter(), nil
}

// sendRest sends the changes after the revision sent that a server without a leader has, and then fails with
// [errLeaderSilent]. The changes are worth sending, because this server may be the only one that still retains them.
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

// run hands one response after another to the sending goroutine, and sleeps in between, until the watch fails. The
// sending goroutine reports its error on failed.
func (w *watcher) run(ctx context.Context, responses chan<- *api.WatchResponse, failed <-chan error) error {
	// sentAt is when the last response other than a heartbeat was handed over, or zero before the first response.
	var sentAt time.Time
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
		for err == nil && len(w.pending) == 0 {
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

// sleep waits until there may be a response to send, or the watch must end. It also advances the watcher's position
// past the changes that it has slept through. If a heartbeat ends the sleep, sleep returns the response for that
// heartbeat, so that a heartbeat costs no request to the server's main loop.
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

// tendWatchers periodically checks that the server still hears from a leader, and otherwise ends the watches of all
// sleeping watchers. One task does this for all of them, so that they need no timer each.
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

// checkLeader returns [errLeaderSilent] if this server has long heard from no leader. Such a server may never get
// further changes, because it may have been partitioned from the others or removed.
func (s *Store) checkLeader(ctx context.Context) error {
	if !s.requests.HearsLeader(ctx) && ctx.Err() == nil {
		return errLeaderSilent
	}
	return ctx.Err()
}

// deliver waits until the sending goroutine takes a response. It fails with TOO_SLOW if the history loses the watcher's
// next change meanwhile. For a response without events, it records in [watchProgress] how long the prefix has been
// unchanged.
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
						"the watcher was too slow, and the next change has been compacted: "+listAgain)
				}
				return err
			}
		}
	}
}

// next returns the next response, with the changes that the client wants, which may be none. It reads the history only
// if no changes are pending.
func (w *watcher) next(ctx context.Context) (*api.WatchResponse, error) {
	if len(w.pending) == 0 {
		if err := w.readBatch(ctx); err != nil {
			return nil, err
		}
	}
	response := &api.WatchResponse{Cluster: w.cluster(), Revision: w.after}
	bytes := 0
	for len(w.pending) > 0 {
		e := w.pending[0]
		w.pending[0], w.pending = kv.Event{}, w.pending[1:]
		response.Events = append(response.Events, &api.Event{Item: operations.ItemOf(&e.Item), Deleted: e.Deleted, More: e.More})
		bytes += len(e.Key) + len(e.Value)
		if !e.More && len(w.pending) > 0 && bytes > operations.PageBytes()/responsesPerPage {
			response.Revision = e.Revision
			break
		}
	}
	return response, nil
}

// readBatch reads changes from the history, advances the watcher's position, and makes the changes that the client wants
// pending. It stops at the end of a transaction, once they have more than a page of keys and values.
func (w *watcher) readBatch(ctx context.Context) error {
	events, err := w.pull(ctx, watchBatchEvents)
	if err != nil {
		return err
	}
	bytes, whole := 0, len(events)
	// A transaction that the batch has only in part is left for the next batch.
	for whole > 0 && events[whole-1].More {
		whole--
	}
	w.pending = events[:0]
	for _, e := range events[:whole] {
		w.after = e.Revision
		if w.prefix.has(e.Key) {
			w.matched = e.Revision
			w.pending = append(w.pending, e)
			bytes += len(e.Key) + len(e.Value)
		}
		if e.More || len(w.pending) == 0 {
			continue
		}
		// For the client, the transaction ends with the last change that it wants.
		w.pending[len(w.pending)-1].More = false
		if bytes > operations.PageBytes() {
			break
		}
	}
	clear(events[len(w.pending):])
	return nil
}

// pull reads up to limit events from the history, beginning with the first that may have the prefix. The result is
// valid until the next call. With a limit of 0, pull only checks that the history still has that first event.
func (w *watcher) pull(ctx context.Context, limit int) ([]kv.Event, error) {
	var forgotten error
	err := w.server.Read(ctx, raft.Stale, func() {
		// Revision 0 stands for the empty store, even in a restored cluster, whose revisions begin much higher.
		if w.after == 0 {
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
