package workload

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// A lastingClient is a Go client that names no cluster, and outlives clusters.
type lastingClient struct {
	*client.Client
	createdIn int // This and servedIn are generations of the cluster.
	servedIn  int // It is -1 until viaClient has succeeded, which ties the client to a cluster.
}

func (h *host) newLastingClient() *lastingClient {
	return &lastingClient{h.newClient(h.entryAddresses(), 0), h.world.Model.Generation(), -1}
}

// replaceIfRefused reports whether a client has refused an empty cluster that has replaced its own. The host then creates
// a new client, as the error advises.
func (h *host) replaceIfRefused(c *lastingClient, err error) bool {
	isRefused := ReasonOf(err) == protocol.WrongCluster && h.world.Model.HasBegunEmptyAfter(c.createdIn)
	if isRefused && c == h.client {
		fresh := h.newLastingClient() // Another caller may replace the client meanwhile.
		h.replaced, h.client = append(h.replaced, h.client), fresh
	}
	return isRefused
}

// viaClient is the route through the host's long-lived Go client.
func (h *host) viaClient(ctx context.Context, r *request) (model.Outcome, error) {
	c, generation := h.client, h.world.Model.Generation()
	r.PinnedToCluster = c.servedIn >= 0 && r.isConditional() && !h.custom()
	outcome, err := h.sendWith(ctx, c.Client, r)
	if h.replaceIfRefused(c, err); err == nil && generation == h.world.Model.Generation() {
		if c.servedIn >= 0 && h.world.Model.IsUnrelatedTo(c.servedIn) {
			h.world.Fail(result.OneCluster, "the client at %s has followed a cluster that began empty", h.address)
		}
		c.servedIn = generation
	}
	return outcome, err
}

// viaNewClient is the route that creates a new Go client for each request, as a shell script would.
func (h *host) viaNewClient(ctx context.Context, r *request) (model.Outcome, error) {
	cluster, err := h.clusterFor(r)
	if err != nil {
		return model.Refused, err
	}
	c := h.newClient(seeded.OneOf(h.world.Endpoints(h.world.Plan.Entry), []string{h.anyServer()}), cluster)
	defer c.Close() //nolint:errcheck // Package world checks that no connection stays open.
	defer time.AfterFunc(h.drawTimeout(), func() { _ = c.Close() }).Stop()
	return h.sendWith(ctx, c, r)
}

func (h *host) sendWith(ctx context.Context, c *client.Client, r *request) (model.Outcome, error) {
	send := readStore
	if h.custom() {
		send = h.sendToMachine
	} else if r.writes() {
		send = writeStore
	}
	err := send(ctx, c, r)
	if err == nil || errors.Is(err, client.ErrResponseTooLong) {
		return model.Answered, err
	}
	if failure, is := errors.AsType[*client.Error](err); is && !failure.Unknown {
		return model.Refused, err
	}
	return model.Unknown, err
}

func (r *request) freshness() client.Freshness {
	switch {
	case r.Staleness > 0:
		return client.Stale(r.bound())
	case r.lease:
		return client.Lease
	}
	return seeded.OneOf(client.Linearizable, client.Linearizable, client.Stale(-time.Second), client.Stale(1))
}

func (h *host) sendToMachine(ctx context.Context, c *client.Client, r *request) (err error) {
	var answer []byte
	sent := h.encode(r)
	defer clear(sent) // The client must not keep the buffer, because a caller may reuse it.
	if r.writes() {
		answer, err = c.Apply(ctx, sent)
	} else {
		answer, err = c.Query(ctx, sent, r.freshness())
	}
	h.decode(r, answer)
	return err
}

func writeStore(ctx context.Context, c *client.Client, r *request) (err error) {
	var conditions []client.Condition
	var changes []client.Change
	for _, one := range r.Command.If {
		conditions = append(conditions, client.Condition(one))
	}
	for i, one := range r.Command.Then {
		if one.TTL == model.Forever {
			one.TTL = client.Forever
		}
		changes = append(changes, client.Change{Key: one.Key, Value: r.values[i], Delete: one.Delete, TTL: one.TTL})
	}
	r.answerWrite(true, 0)
	switch r.kind() {
	case model.Put:
		*r.Number, err = c.Put(ctx, changes[0].Key, changes[0].Value)
	case model.Swap:
		*r.Done, *r.Number, err = c.CompareAndSwap(ctx, changes[0].Key, conditions[0].Revision, changes[0].Value)
	case model.Delete:
		*r.Done, *r.Number, err = c.Delete(ctx, changes[0].Key)
	case model.Renew:
		*r.Done, err = c.Renew(ctx, conditions[0].Key, conditions[0].Revision)
		r.Number = nil
	default:
		var done client.Outcome
		done, err = c.Transact(ctx, conditions, changes...)
		r.answerWrite(done.Applied, done.Revision+uint64(done.Failed))
	}
	for _, value := range r.values {
		clear(value) // The client must not keep the buffer, because a caller may reuse it.
	}
	return err
}

func readStore(ctx context.Context, c *client.Client, r *request) error {
	if r.Range.Key != "" {
		item, found, err := c.Get(ctx, r.Range.Key, r.freshness())
		if found {
			r.Page.Add(item.Key, item.Value, item.Revision, item.TTL)
		}
		return err
	}
	wanted := client.Range{
		Prefix: r.Range.Prefix, After: r.Range.After, Limit: cmp.Or(r.pageItems, r.Range.Limit),
		KeysOnly: r.Range.KeysOnly, Freshness: r.freshness(),
	}
	pages := c.List(ctx, wanted)
	if r.pageItems == 0 {
		pages = func(yield func(client.Page, error) bool) { yield(c.Range(ctx, wanted)) }
	}
	for page, err := range pages {
		if err != nil {
			return err
		}
		r.beginPage(page.Revision, page.Cluster, page.More)
		for _, item := range page.Items {
			r.Page.Add(item.Key, item.Value, item.Revision, item.TTL)
		}
	}
	return nil
}
