package workload

import (
	"context"
	"errors"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/history"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// viaClient is the route through the host's Go client, which lives as long as the run.
func (h *host) viaClient(ctx context.Context, r *request) (history.Outcome, error) {
	return h.sendWith(ctx, h.client, r)
}

// viaNewClient is the route of a script, which has a new Go client for each request.
func (h *host) viaNewClient(ctx context.Context, r *request) (history.Outcome, error) {
	cluster, err := h.clusterFor(r)
	if err != nil {
		return history.Refused, err
	}
	c := h.newClient(seeded.OneOf(h.world.Addresses(), []string{h.anyServer()}), cluster)
	defer c.Close() //nolint:errcheck // as in host.close
	return h.sendWith(ctx, c, r)
}

func (h *host) sendWith(ctx context.Context, c *client.Client, r *request) (history.Outcome, error) {
	send := sendToStore
	if h.custom() {
		send = sendToMachine
	}
	err := send(ctx, c, r)
	if err == nil {
		return history.Answered, nil
	}
	if failure, is := errors.AsType[*client.Error](err); is && !failure.Unknown {
		return history.Refused, err
	}
	return history.Unknown, err
}

func (r *request) freshness() client.Freshness {
	switch {
	case r.Staleness > 0:
		return client.Stale(r.bound())
	case r.lease:
		return client.Lease
	}
	return client.Linearizable
}

func sendToMachine(ctx context.Context, c *client.Client, r *request) (err error) {
	var answer []byte
	if r.writes() {
		r.Opaque = true
		answer, err = c.Apply(ctx, r.encode())
	} else {
		answer, err = c.Query(ctx, r.encode(), r.freshness())
	}
	r.decode(answer)
	return err
}

func sendToStore(ctx context.Context, c *client.Client, r *request) error {
	switch kind := r.Input.Kind; {
	case r.Page != nil:
		wanted := client.Range{Prefix: r.Page.Prefix, After: r.Page.After, Limit: r.limit, Freshness: r.freshness()}
		page, err := c.Range(ctx, wanted)
		r.Page.Revision, r.Page.More, r.Page.Cluster = page.Revision, page.More, page.Cluster
		for _, item := range page.Items {
			r.Page.Add(item.Key, item.Value, item.Revision)
		}
		return err
	case kind == linearizability.Put:
		revision, err := c.Put(ctx, r.Key, r.value)
		r.answerWrite(true, revision)
		return err
	case kind == linearizability.Swap:
		swapped, revision, err := c.CompareAndSwap(ctx, r.Key, r.Input.Expected, r.value)
		r.answerWrite(swapped, revision)
		return err
	case kind == linearizability.Delete:
		found, revision, err := c.Delete(ctx, r.Key)
		r.answerWrite(found, revision)
		return err
	default:
		item, found, err := c.Get(ctx, r.Key, r.freshness())
		r.answerGet(found, item.Value, item.Revision)
		return err
	}
}
