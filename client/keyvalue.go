package client

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/driftless-raft/driftless/api"
)

// An Item is a key with its value, and the revision of the change that stored it. Each change
// raises the store's revision by one.
type Item struct {
	Key      string
	Value    []byte
	Revision uint64
	// TTL is the whole time to live of a key that expires, and otherwise 0. Events don't have it.
	TTL time.Duration `json:",omitzero"`
}

func itemOf(from *api.Item) Item {
	ttl := time.Duration(from.GetTtlMs()) * time.Millisecond
	return Item{Key: from.GetKey(), Value: from.GetValue(), Revision: from.GetRevision(), TTL: ttl}
}

// Put stores a value, in place of any earlier one, and returns the change's revision. Keys have
// 1 to 1,024 bytes of UTF-8, values up to 1 MiB. A key that expires keeps its deadline.
func (c *Client) Put(ctx context.Context, key string, value []byte) (uint64, error) {
	if err := checkItem(key, value); err != nil {
		return 0, err
	}
	answer, err := c.change(ctx, "put", func(s *api.Session) *api.Question {
		return &api.Question{Request: &api.Question_Put{Put: &api.PutRequest{Key: key, Value: value, Session: s}}}
	})
	return answer.GetPut().GetRevision(), err
}

// Delete removes a key. It returns whether it was there and, if so, the change's revision.
func (c *Client) Delete(ctx context.Context, key string) (found bool, revision uint64, err error) {
	if err := checkItem(key, nil); err != nil {
		return false, 0, err
	}
	answer, err := c.change(ctx, "delete", func(s *api.Session) *api.Question {
		return &api.Question{Request: &api.Question_Delete{Delete: &api.DeleteRequest{Key: key, Session: s}}}
	})
	return answer.GetDelete().GetFound(), answer.GetDelete().GetRevision(), err
}

// CompareAndSwap stores a value if the key's item has the expected revision; 0 expects that there
// is no item. It returns whether the value was stored, and the revision of the key's item after
// that.
func (c *Client) CompareAndSwap(ctx context.Context, key string, expected uint64, value []byte) (swapped bool, revision uint64, err error) {
	if err := checkItem(key, value); err != nil {
		return false, 0, err
	}
	answer, err := c.changeIf(ctx, "compare_and_swap", expected, func(s *api.Session) *api.Question {
		return &api.Question{Request: &api.Question_CompareAndSwap{
			CompareAndSwap: &api.CompareAndSwapRequest{Key: key, Expected: expected, Value: value, Session: s},
		}}
	})
	return answer.GetCompareAndSwap().GetSwapped(), answer.GetCompareAndSwap().GetRevision(), err
}

// A Freshness says how recent the result of a read must be. Its zero value is Linearizable.
// docs/program/reads.md compares the kinds.
type Freshness struct {
	mode    api.Freshness
	boundMs uint32
}

// The kinds of reads.
var (
	// Linearizable reads see every change that was acknowledged before they began.
	Linearizable = Freshness{}
	// Lease reads do too, but the leader answers from its lease, without asking the other
	// servers. That relies on clocks. Without a lease they are like Linearizable.
	Lease = Freshness{mode: api.Freshness_LEASE}
)

// Stale reads are spread over all servers, and return data that is at most as old as the bound, or
// of any age if the bound is 0. The bound counts in whole milliseconds. If it is shorter than
// that, or negative, such as the remainder of an expired timeout, the read is linearizable.
func Stale(bound time.Duration) Freshness {
	if bound != 0 && bound < time.Millisecond {
		return Linearizable
	}
	return Freshness{api.Freshness_STALE, uint32(min(bound.Milliseconds(), 1<<31))}
}

// read sends a read to a server that may answer it: for stale reads any, else the leader.
func (c *Client) read(ctx context.Context, name string, freshness Freshness, question func() *api.Question) (_ *api.Answer, outcome error) {
	traceparent, end := c.trace(ctx, name)
	defer func() { end(outcome) }()
	return c.retryRead(ctx, freshness, func(s *server) (*api.Answer, error) {
		return s.roundTrip(ctx, traceparent, question())
	})
}

// retryRead makes attempts at the servers that may answer a read.
func (c *Client) retryRead(
	ctx context.Context, freshness Freshness, ask func(*server) (*api.Answer, error),
) (*api.Answer, error) {
	attempt := func(s *server) (*api.Answer, error) {
		answer, err := ask(s)
		if err != nil {
			return nil, withoutEffect(err)
		}
		return answer, nil
	}
	send := c.retryAtLeader
	if freshness.mode == api.Freshness_STALE {
		send = c.retryAtAnyServer
	}
	answer, err := send(ctx, attempt)
	if err != nil {
		return nil, err
	}
	return answer, nil
}

// Get reads a key's item, and reports whether there is one.
func (c *Client) Get(ctx context.Context, key string, freshness Freshness) (Item, bool, error) {
	got, err := c.get(ctx, key, freshness)
	return itemOf(got.GetItem()), got.GetFound(), err
}

// TimeLeft returns about how long a key has until it expires. That is not known if the key is missing or does not
// expire, or if the server is older than 0.9.0. A lock's holder must go by [Lock.Context] instead.
func (c *Client) TimeLeft(ctx context.Context, key string, freshness Freshness) (left time.Duration, known bool, err error) {
	got, err := c.get(ctx, key, freshness)
	return time.Duration(got.GetRemainingMs()) * time.Millisecond, got.GetRemainingMs() > 0, err
}

func (c *Client) get(ctx context.Context, key string, freshness Freshness) (*api.GetResponse, error) {
	if err := checkItem(key, nil); err != nil {
		return nil, err
	}
	answer, err := c.read(ctx, "get", freshness, func() *api.Question {
		request := &api.GetRequest{Key: key, Freshness: freshness.mode, StalenessMaxMs: freshness.boundMs}
		return &api.Question{Request: &api.Question_Get{Get: request}}
	})
	return answer.GetGet(), err
}

// A Range selects items, in the order of their keys. Its zero value is the first page of all
// items.
type Range struct {
	Prefix    string // of the keys
	After     string // the last key of the previous page
	Limit     int    // the most items of a page; 0: 1,000
	KeysOnly  bool
	Freshness Freshness
}

// A Page is a part of a range.
type Page struct {
	Items []Item
	// Revision is the store's revision at the time of the read. Each page has its own: to miss no change, watch after
	// the lowest, which is the first page's unless the reads are stale.
	Revision uint64
	// Cluster is the number of the cluster that the revision belongs to. If it differs from the previous page's, the
	// cluster was replaced in between: begin again.
	Cluster uint64
	More    bool   // there is another page after the last key
	After   string // the [Range.After] with which it was read
}

// Range reads a page of items. [Client.List] reads all pages at one revision.
func (c *Client) Range(ctx context.Context, r Range) (Page, error) {
	if err := cmp.Or(checkItem(r.Prefix, nil), checkItem(r.After, nil)); err != nil {
		return Page{}, err
	}
	answer, err := c.read(ctx, "range", r.Freshness, func() *api.Question {
		return &api.Question{Request: &api.Question_Range{Range: r.request()}}
	})
	if err != nil {
		return Page{}, err
	}
	return pageOf(answer.GetRange(), r.After), nil
}

func (r *Range) request() *api.RangeRequest {
	return &api.RangeRequest{
		Prefix: r.Prefix, After: r.After, Limit: uint32(min(max(r.Limit, 0), math.MaxInt32)), KeysOnly: r.KeysOnly,
		Freshness: r.Freshness.mode, StalenessMaxMs: r.Freshness.boundMs,
	}
}

func pageOf(from *api.RangeResponse, after string) Page {
	page := Page{Revision: from.GetRevision(), Cluster: from.GetCluster(), More: from.GetMore(), After: after}
	for _, item := range from.GetItems() {
		page.Items = append(page.Items, itemOf(item))
	}
	return page
}
