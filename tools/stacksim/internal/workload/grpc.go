package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"
	"unicode/utf8"

	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/statemachine/kv"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// A grpcTransport sends requests with the generated gRPC stubs, without the Go client.
type grpcTransport struct{ *host }

// withMetadata adds the destination's cluster ID, if any. It also asks the server to forward the call: to the
// leader while World.Quiet is set, and otherwise, for half of the calls, to the leader or a random member.
func (t grpcTransport) withMetadata(ctx context.Context, to destination) context.Context {
	if to.cluster != 0 {
		ctx = metadata.AppendToOutgoingContext(ctx, protocol.ClusterMetadata, fmt.Sprintf("%016x", to.cluster))
	}
	if t.world.Quiet {
		ctx = metadata.AppendToOutgoingContext(ctx, protocol.ForMetadata, protocol.ForLeader)
	} else if rand.N(2) == 0 {
		receiver := seeded.OneOf("leader", "leader", t.anyServer())
		ctx = metadata.AppendToOutgoingContext(ctx, protocol.ForMetadata, receiver)
	}
	return ctx
}

func (t grpcTransport) openSession(ctx context.Context, to destination) (uint64, error) {
	store := api.NewKeyValueClient(t.connection(to.address))
	opened, err := store.OpenSession(t.withMetadata(ctx, to), &api.OpenSessionRequest{})
	return opened.GetId(), err
}

func (t grpcTransport) send(ctx context.Context, to destination, r *request) error {
	call := t.read
	if r.writes() {
		call = t.write
	}
	return call(t.withMetadata(ctx, to), to, r)
}

func (t grpcTransport) write(ctx context.Context, to destination, r *request) error {
	connection, c := t.connection(to.address), r.Command
	store, coordination := api.NewKeyValueClient(connection), api.NewCoordinationClient(connection)
	switch {
	case t.custom():
		apply := &api.ApplyRequest{Command: t.encode(r), Session: to.session}
		answer, err := api.NewMachineClient(connection).Apply(ctx, apply)
		t.decode(r, answer.GetResponse())
		return err
	case c.Kind == model.Put:
		answer, err := store.Put(ctx, &api.PutRequest{Key: c.Then[0].Key, Value: r.values[0], Session: to.session})
		r.answerWrite(true, answer.GetRevision())
		return err
	case c.Kind == model.Swap:
		answer, err := store.CompareAndSwap(ctx, &api.CompareAndSwapRequest{
			Key: c.If[0].Key, Expected: c.If[0].Revision, Value: r.values[0], Session: to.session,
		})
		r.answerWrite(answer.GetSwapped(), answer.GetRevision())
		return err
	case c.Kind == model.Delete:
		answer, err := store.Delete(ctx, &api.DeleteRequest{Key: c.Then[0].Key, Session: to.session})
		r.answerWrite(answer.GetFound(), answer.GetRevision())
		return err
	case c.Kind == model.Renew:
		renew := &api.RenewRequest{Key: c.If[0].Key, Revision: c.If[0].Revision, Session: to.session}
		answer, err := coordination.Renew(ctx, renew)
		r.answerWrite(answer.GetRenewed(), answer.GetRevision())
		return err
	}
	sent := &api.TransactRequest{Session: to.session}
	for _, one := range c.If {
		sent.Conditions = append(sent.Conditions, &api.Condition{Key: one.Key, Revision: one.Revision})
	}
	for i, one := range c.Then {
		change := &api.Change{Key: one.Key, Value: r.values[i], Delete: one.Delete, TtlMs: one.TTL.Milliseconds()}
		if sent.Changes = append(sent.Changes, change); one.TTL == model.Forever {
			change.TtlMs = -1
		}
	}
	answer, err := coordination.Transact(ctx, sent)
	r.answerWrite(answer.GetApplied(), answer.GetRevision()+uint64(answer.GetFailed()))
	return err
}

func (t grpcTransport) read(ctx context.Context, to destination, r *request) error {
	store, machine := api.NewKeyValueClient(t.connection(to.address)), api.NewMachineClient(t.connection(to.address))
	mode, boundMs := api.Freshness_LINEARIZABLE, uint32(r.bound().Milliseconds())
	if r.Staleness > 0 {
		mode = api.Freshness_STALE
	} else if r.lease {
		mode = api.Freshness_LEASE
	}
	wanted := &api.RangeRequest{
		Prefix: r.Range.Prefix, After: r.Range.After, Limit: uint32(cmp.Or(r.pageItems, r.Range.Limit)),
		KeysOnly: r.Range.KeysOnly, Freshness: mode, StalenessMaxMs: boundMs,
	}
	if end := kv.PrefixEnd(r.Range.Prefix); r.Identity != nil && rand.N(2) == 0 && utf8.ValidString(end) {
		wanted.From, wanted.To, wanted.Prefix = r.Range.Prefix, end, ""
	}
	switch {
	case t.custom():
		query := &api.QueryRequest{Question: t.encode(r), Freshness: mode, StalenessMaxMs: boundMs}
		answer, err := machine.Query(ctx, query)
		t.decode(r, answer.GetAnswer())
		return err
	case r.Range.Key != "":
		answer, err := store.Get(ctx, &api.GetRequest{Key: r.Range.Key, Freshness: mode, StalenessMaxMs: boundMs})
		if answer.GetFound() {
			r.addItems(answer.GetItem())
		}
		return err
	case r.pageItems == 0:
		return r.addPage(store.Range(ctx, wanted))
	}
	pages, err := api.NewCoordinationClient(t.connection(to.address)).List(ctx, wanted)
	for err == nil {
		err = r.addPage(pages.Recv())
	}
	if errors.Is(err, io.EOF) && pages != nil {
		return nil
	}
	return err
}

func (r *request) addPage(page *api.RangeResponse, err error) error {
	if err == nil {
		r.beginPage(page.GetRevision(), page.GetCluster(), page.GetMore())
		r.addItems(page.GetItems()...)
	}
	return err
}

func (r *request) addItems(items ...*api.Item) {
	for _, item := range items {
		r.Page.Add(item.GetKey(), item.GetValue(), item.GetRevision(), time.Duration(item.GetTtlMs())*time.Millisecond)
	}
}
