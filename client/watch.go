package client

import (
	"cmp"
	"context"
	"fmt"
	"iter"

	"google.golang.org/grpc/codes"

	"github.com/driftless-raft/driftless/api"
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
	return c.watchAfter(ctx, watchedKeys{prefix: prefix}, page, false)
}

// WatchKey is [Client.Watch] for one key: it leaves out longer keys that begin with the key.
func (c *Client) WatchKey(ctx context.Context, key string, after uint64) iter.Seq2[Event, error] {
	return c.watchAfter(ctx, watchedKeys{prefix: key, isExact: true}, Page{Revision: after}, false)
}

// watchedKeys are all keys with a prefix or, if isExact, the one key that equals the prefix.
type watchedKeys struct {
	prefix  string
	isExact bool
}

func (k watchedKeys) check() error {
	if k.isExact && k.prefix == "" {
		return &Error{Reason: protocol.BadKey, code: codes.InvalidArgument, Message: "the key to watch is empty"}
	}
	return checkItem(k.prefix, nil)
}

func (c *Client) watchAfter(ctx context.Context, keys watchedKeys, page Page, mayReadAgain bool) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		first, err := page, cmp.Or(keys.check(), c.checkWatchedPage(page))
		if err == nil && page.Revision == Now {
			// The server that is watched may hang, or belong to another cluster. A read notices both.
			first, err = c.Range(ctx, Range{Prefix: keys.prefix, Limit: 1, KeysOnly: true})
		}
		if err != nil {
			yield(Event{}, err)
			return
		}
		cluster := cmp.Or(first.Cluster, c.servers.cluster.Load())
		request := &api.WatchRequest{Prefix: keys.prefix, Exact: keys.isExact, After: &first.Revision, Cluster: cluster}
		w := watch{client: c, request: request, mayReadAgain: mayReadAgain, yield: yield}
		if err := w.follow(ctx); err != nil {
			yield(Event{}, err)
		}
	}
}

// awaitChange waits for the first change of one key after a page. After an error, the caller reads the key again.
func (c *Client) awaitChange(ctx context.Context, key string, after Page) error {
	request := &api.WatchRequest{Prefix: key, Exact: true, After: &after.Revision, Cluster: after.Cluster}
	w := watch{client: c, request: request, mayReadAgain: true, yield: func(Event, error) bool { return false }}
	return w.follow(ctx)
}

// requestedEvents returns the events of a response that a watch has asked for. Servers before 0.9.0 ignore that a watch
// is for one key, and also send the changes of longer keys.
func requestedEvents(request *api.WatchRequest, response *api.WatchResponse) []*api.Event {
	if !request.GetExact() {
		return response.GetEvents()
	}
	var events []*api.Event
	var open *api.Event // the last change of the key, while its transaction continues
	for _, sent := range response.GetEvents() {
		if sent.GetItem().GetKey() == request.GetPrefix() {
			if open != nil {
				open.More = true
			}
			open = &api.Event{Item: sent.GetItem(), Deleted: sent.GetDeleted()}
			events = append(events, open)
		}
		if !sent.GetMore() {
			open = nil
		}
	}
	return events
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
