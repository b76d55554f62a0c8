package workload

import (
	"context"
	"fmt"
	"math/rand/v2"

	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// A grpcTransport makes unary calls.
type grpcTransport struct{ *host }

// withMetadata names the cluster and, for half of the calls, asks the server to forward them.
func (t grpcTransport) withMetadata(ctx context.Context, to destination) context.Context {
	if to.cluster != 0 {
		ctx = metadata.AppendToOutgoingContext(ctx, protocol.ClusterMetadata, fmt.Sprintf("%016x", to.cluster))
	}
	if rand.N(2) == 0 {
		receiver := seeded.OneOf("leader", "leader", t.anyServer())
		ctx = metadata.AppendToOutgoingContext(ctx, protocol.ForMetadata, receiver)
	}
	return ctx
}

func (t grpcTransport) openSession(ctx context.Context, to destination) (uint64, error) {
	store := api.NewKeyValueClient(t.grpc[to.address])
	opened, err := store.OpenSession(t.withMetadata(ctx, to), &api.OpenSessionRequest{})
	return opened.GetId(), err
}

func (t grpcTransport) send(ctx context.Context, to destination, r *request) error {
	if r.writes() {
		return t.write(t.withMetadata(ctx, to), to, r)
	}
	return t.read(t.withMetadata(ctx, to), to, r)
}

func (t grpcTransport) write(ctx context.Context, to destination, r *request) error {
	store, machine := api.NewKeyValueClient(t.grpc[to.address]), api.NewMachineClient(t.grpc[to.address])
	switch kind := r.Input.Kind; {
	case t.custom():
		answer, err := machine.Apply(ctx, &api.ApplyRequest{Command: r.encode(), Session: to.session})
		r.decode(answer.GetResponse())
		return err
	case kind == linearizability.Put:
		answer, err := store.Put(ctx, &api.PutRequest{Key: r.Key, Value: r.value, Session: to.session})
		r.answerWrite(true, answer.GetRevision())
		return err
	case kind == linearizability.Swap:
		swap := &api.CompareAndSwapRequest{Key: r.Key, Expected: r.Input.Expected, Value: r.value, Session: to.session}
		answer, err := store.CompareAndSwap(ctx, swap)
		r.answerWrite(answer.GetSwapped(), answer.GetRevision())
		return err
	default:
		answer, err := store.Delete(ctx, &api.DeleteRequest{Key: r.Key, Session: to.session})
		r.answerWrite(answer.GetFound(), answer.GetRevision())
		return err
	}
}

func (t grpcTransport) read(ctx context.Context, to destination, r *request) error {
	store, machine := api.NewKeyValueClient(t.grpc[to.address]), api.NewMachineClient(t.grpc[to.address])
	mode, boundMs := api.Freshness_LINEARIZABLE, uint32(r.bound().Milliseconds())
	if r.Staleness > 0 {
		mode = api.Freshness_STALE
	} else if r.lease {
		mode = api.Freshness_LEASE
	}
	switch {
	case t.custom():
		query := &api.QueryRequest{Question: r.encode(), Freshness: mode, StalenessMaxMs: boundMs}
		answer, err := machine.Query(ctx, query)
		r.decode(answer.GetAnswer())
		return err
	case r.Page != nil:
		page, err := store.Range(ctx, &api.RangeRequest{
			Prefix: r.Page.Prefix, After: r.Page.After, Limit: uint32(r.limit),
			Freshness: mode, StalenessMaxMs: boundMs,
		})
		r.Page.Revision, r.Page.More, r.Page.Cluster = page.GetRevision(), page.GetMore(), page.GetCluster()
		for _, item := range page.GetItems() {
			r.Page.Add(item.GetKey(), item.GetValue(), item.GetRevision())
		}
		return err
	default:
		answer, err := store.Get(ctx, &api.GetRequest{Key: r.Key, Freshness: mode, StalenessMaxMs: boundMs})
		r.answerGet(answer.GetFound(), answer.GetItem().GetValue(), answer.GetItem().GetRevision())
		return err
	}
}
