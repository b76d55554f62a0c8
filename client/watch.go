package client

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/outcome"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// An Event is a change: a value was stored or, if Deleted, a key was removed.
type Event struct {
	Item
	Deleted bool
	// More says that the next event belongs to the same transaction.
	More bool `json:",omitzero"`
}

// Now stands for the store's revision in [Client.Watch]. The iteration begins by reading it, which takes a leader. To
// know which changes a watch covers, read a page and use [Client.WatchAfter].
const Now = ^uint64(0)

// Watch yields all changes of keys with a prefix after a revision, in order and without a gap, even if servers fail
// meanwhile. It ends with an error: that of the context, or one with reason FORGOTTEN or TOO_SLOW if the servers no
// longer remember the next change. Then read the keys again, and watch after the first page with [Client.WatchAfter].
//
// The revision belongs to the client's cluster at the start of the iteration.
func (c *Client) Watch(ctx context.Context, prefix string, after uint64) iter.Seq2[Event, error] {
	return c.WatchAfter(ctx, prefix, Page{Revision: after})
}

// WatchAfter is Watch after the revision of a page. It ends with FORGOTTEN if the page is of a cluster that was replaced
// since, for example by a restore. To continue after an event, put its revision into the page.
//
// A page with [Page.After] is refused with BAD_REQUEST: the watch would miss changes of the earlier pages'
// keys. After stale reads, put the lowest revision of all pages into the first.
func (c *Client) WatchAfter(ctx context.Context, prefix string, page Page) iter.Seq2[Event, error] {
	return c.watchAfter(ctx, prefix, page, false)
}

func (c *Client) watchAfter(ctx context.Context, prefix string, page Page, mayReadAgain bool) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		first, err := page, cmp.Or(checkItem(prefix, nil), c.checkWatchedPage(page))
		if err == nil && page.Revision == Now {
			// The server that is watched may hang, or belong to another cluster. A read notices both.
			first, err = c.Range(ctx, Range{Prefix: prefix, Limit: 1, KeysOnly: true})
		}
		if err != nil {
			yield(Event{}, err)
			return
		}
		request := &api.WatchRequest{Prefix: prefix, After: &first.Revision, Cluster: cmp.Or(first.Cluster, c.servers.cluster.Load())}
		w := watch{client: c, request: request, mayReadAgain: mayReadAgain, yield: yield}
		if err := w.follow(ctx); err != nil {
			yield(Event{}, err)
		}
	}
}

// awaitChange waits for the first change of one key after a page. After an error, the caller reads the key again.
func (c *Client) awaitChange(ctx context.Context, key string, after Page) error {
	request := &api.WatchRequest{Prefix: key, Exact: true, After: &after.Revision, Cluster: after.Cluster}
	w := watch{client: c, request: request, mayReadAgain: true, yield: func(e Event, _ error) bool { return e.Key != key }}
	return w.follow(ctx)
}

// checkWatchedPage returns an error if a watch after a page could miss changes, or follow a cluster that is not the client's.
func (c *Client) checkWatchedPage(page Page) error {
	switch own := c.servers.cluster.Load(); {
	case page.After != "":
		return &Error{Reason: protocol.BadRequest, code: codes.InvalidArgument, Message: fmt.Sprintf(
			"revision %d is of a later page, and keys of earlier ones may have changed before it: watch after the first page", page.Revision)}
	case c.servers.clusterFixed && page.Cluster != 0 && page.Cluster != own:
		return &Error{Reason: protocol.Forgotten, code: codes.OutOfRange, Message: fmt.Sprintf(
			"revision %d belongs to cluster %016x, and Config.Cluster is %016x: read again, and watch from there", page.Revision, page.Cluster, own)}
	}
	return nil
}

// A watch continues at another server when one fails.
type watch struct {
	client  *Client
	request *api.WatchRequest // where to continue
	yield   func(Event, error) bool
	search  *changeSearch // nil unless a server has forgotten the next change
	// mayReadAgain says that the caller needs only the present state, and so need not wait for a silent server.
	mayReadAgain bool
}

// follow watches at one server after another, and returns nil when the caller stops.
func (w *watch) follow(ctx context.Context) error {
	_, err := w.client.retryAtAnyServer(ctx, func(s *server) (*api.Answer, error) {
		err := w.run(ctx, route{s, s})
		if err != nil && errorOf(err).Reason == protocol.Forgotten {
			err = w.searchAfter(ctx, s, errorOf(err))
		}
		return nil, err
	})
	if err != nil {
		return err
	}
	return nil
}

// searchAfter asks the other servers for the change that one has forgotten, and watches at the first that has it. It
// returns how that has ended, or else FORGOTTEN.
func (w *watch) searchAfter(ctx context.Context, first *server, failure *Error) error {
	search := &changeSearch{begun: time.Now()}
	w.search = search
	for asked, isRunning := first, true; ; {
		w.client.servers.handleClusterRefusal(asked, failure)
		search.note(asked, failure, isRunning)
		if asked = search.next(w.client.servers.candidates(), !w.mayReadAgain); asked == nil {
			return search.refusal
		}
		if pause(ctx, max(retryPause, failure.retryDelay)) != nil {
			return gaveUp(outcome.Cause(ctx), failure, false)
		}
		if w.client.servers.context.Err() != nil {
			return &Error{code: codes.Unavailable} // The next attempt finds the client closed.
		}
		if w.mayReadAgain && asked.connection.GetState() != connectivity.Ready {
			failure = &Error{}
			continue
		}
		chosen := asked.route(ctx)
		isRunning = asked.connection.GetState() == connectivity.Ready
		err := w.run(ctx, chosen)
		if err == nil {
			return nil
		}
		if failure = errorOf(err); w.search == nil && failure.Reason != protocol.Forgotten {
			return failure
		}
		if w.search == nil { // The watch has advanced, and now lacks a later change.
			search = &changeSearch{begun: time.Now()}
			w.search = search
		}
		isRunning = isRunning || asked.isRecentlySilent()
	}
}

// run watches at one server, and returns nil when the caller stops.
func (w *watch) run(ctx context.Context, over route) error {
	ctx, cancel := context.WithCancel(over.address(ctx))
	defer cancel()
	s := over.via
	defer s.whileUseful(cancel)()
	if over.via != over.to {
		defer time.AfterFunc(forwardedWatchTimeout, cancel).Stop()
	}
	stream, err := api.NewKeyValueClient(s.connection).Watch(ctx, w.request)
	if err != nil {
		return err
	}
	var accepted time.Time
	defer func() {
		if !accepted.IsZero() && time.Since(accepted) > servedTime {
			w.search = nil
		}
	}()
	for first := true; ; first = false {
		response, err := stream.Recv()
		if err == nil && first && response.GetCluster() == 0 {
			response.Cluster, err = w.clusterOf(ctx, s)
		}
		if err != nil {
			return err
		}
		s.watch.noteAnswer()
		if first && w.request.GetCluster() == 0 { // any cluster has served it
			if refusal := s.acceptCluster(ctx, response.GetCluster()); refusal != nil {
				return refusal
			}
		}
		if first {
			s.learnMembers(response.GetCluster())
			accepted = time.Now()
		}
		if response.GetRevision() > w.request.GetAfter() {
			// This server has the changes that follow, and does not just wait for them.
			w.search = nil
			s.watch.present.Load().hasAdvanced.Store(true)
		}
		w.client.servers.confirmCluster(response.GetCluster())
		for _, event := range response.GetEvents() {
			if !w.yield(Event{itemOf(event.GetItem()), event.GetDeleted(), event.GetMore()}, nil) {
				return nil
			}
		}
		revision := response.GetRevision()
		w.request.After = &revision
		w.request.Cluster = cmp.Or(response.GetCluster(), w.request.GetCluster())
	}
}

// clusterOf returns the cluster of a server that has not named it, or an error if the watch belongs to another.
func (w *watch) clusterOf(ctx context.Context, s *server) (uint64, error) {
	status, err := s.servers.identify(ctx, s.connection)
	old := oldServerOf(status)
	if old == nil {
		return 0, err
	}
	return old.cluster, old.checkWatch(w.request)
}
