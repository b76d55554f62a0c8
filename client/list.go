package client

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

// List yields all pages of a range, which are of one revision. [Client.WatchAfter] continues after any of them without
// a gap. Only one server has that revision: if it fails after the first page, or the caller takes more than ten
// minutes, List ends with an error. A server before 0.8.0 can only list what fits into one page.
func (c *Client) List(ctx context.Context, r Range) iter.Seq2[Page, error] {
	return c.list(ctx, r, false)
}

func (c *Client) list(ctx context.Context, r Range, mayBeginAgain bool) iter.Seq2[Page, error] {
	return func(yield func(Page, error) bool) {
		if page, err := c.Range(ctx, r); err != nil || !page.More { // It also finds the cluster.
			yield(page, err)
			return
		}
		send := c.retryAtLeader
		if r.Freshness.mode == api.Freshness_STALE {
			send = c.retryAtAnyServer
		}
		list := pageStream{leavesSilence: mayBeginAgain}
		if _, err := send(ctx, func(s *server) (*api.Answer, error) { return nil, list.open(ctx, s, &r) }); err != nil {
			yield(Page{}, err)
			return
		}
		defer list.end()
		for yield(pageOf(list.page, r.After), nil) && list.page.GetMore() {
			if err := list.next(ctx); err != nil {
				yield(Page{}, err)
				return
			}
		}
	}
}

// pageTimeout is after how long a list that can't begin again counts a page as overdue.
const pageTimeout = 15 * time.Second

// A pageStream is a list at one server.
type pageStream struct {
	stream api.Coordination_ListClient
	end    context.CancelFunc
	page   *api.RangeResponse
	over   route
	// leavesSilence says that the list can begin again elsewhere, and so need not wait for a silent server.
	leavesSilence bool
}

// open receives the first page.
func (p *pageStream) open(ctx context.Context, s *server, r *Range) (err error) {
	ctx, p.end = context.WithCancel(ctx)
	p.over = s.route(ctx)
	defer stall{over: p.over}.endOnBetterWay(ctx, 0, p.end)()
	p.stream, err = api.NewCoordinationClient(p.over).List(ctx, r.request())
	if err == nil {
		err = p.receive()
	}
	if err != nil {
		p.end()
	}
	return err
}

// next receives a later page.
func (p *pageStream) next(ctx context.Context) error {
	due := pageTimeout
	if p.leavesSilence {
		due = 0
	}
	defer stall{over: p.over}.endOnBetterWay(ctx, due, p.end)()
	return p.receive()
}

func (p *pageStream) receive() (err error) {
	p.page, err = p.stream.Recv()
	if err != nil {
		return errorOf(err)
	}
	return nil
}

// A Copy holds the items with a prefix as they were at one revision.
type Copy struct {
	Items    map[string]Item // without their time to live
	Revision uint64
}

// Mirror yields the items with a prefix, at once and after each transaction that changes them. It continues through
// failures and restores, after which it may skip some states. It ends with an error only if the context ends or the
// request is refused for good. The map is changed when the loop continues: clone it for other goroutines.
func (c *Client) Mirror(ctx context.Context, prefix string) iter.Seq2[Copy, error] {
	return func(yield func(Copy, error) bool) {
		for {
			err := c.mirrorOnce(ctx, prefix, func(now Copy) bool { return yield(now, nil) })
			if err == nil {
				return
			}
			if !isWorthReadingAgain(err) || pause(ctx, 10*retryPause) != nil {
				yield(Copy{}, err)
				return
			}
		}
	}
}

// isWorthReadingAgain reports whether a new list and watch may succeed after an error of the last ones.
func isWorthReadingAgain(err error) bool {
	failure := errorOf(err)
	passing := []string{protocol.Forgotten, protocol.TooSlow, protocol.NoCluster}
	return failure.Err == nil && (!failure.permanent() || slices.Contains(passing, failure.Reason))
}

func (c *Client) mirrorOnce(ctx context.Context, prefix string, yield func(Copy) bool) error {
	items := map[string]Item{}
	var last Page
	for page, err := range c.list(ctx, Range{Prefix: prefix}, true) {
		last = page
		if err != nil {
			return err
		}
		for _, item := range page.Items {
			item.TTL = 0
			items[item.Key] = item
		}
	}
	if !yield(Copy{items, last.Revision}) {
		return nil
	}
	for event, err := range c.watchAfter(ctx, watchedKeys{prefix: prefix}, last, true) {
		if err != nil {
			return err
		}
		items[event.Key] = event.Item
		if event.Deleted {
			delete(items, event.Key)
		}
		if !event.More && !yield(Copy{items, event.Revision}) {
			break
		}
	}
	return nil
}
