package clientprocess

import (
	"context"
	"io"
	"iter"
	"net/rpc"
	"net/rpc/jsonrpc"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/client"
)

// A Store accesses the cluster through the client library of another process, which runs [Serve].
type Store struct{ process *rpc.Client }

// NewStore writes requests to the other process, and reads its responses until it ends.
func NewStore(requests io.Writer, responses io.ReadCloser) *Store {
	return &Store{jsonrpc.NewClient(pipes{responses, requests})}
}

// ask makes one call. If the context ends first, the outcome is unknown.
func (s *Store) ask(ctx context.Context, r *request) (*response, error) {
	r.Timeout = time.Minute
	if end, limited := ctx.Deadline(); limited {
		r.Timeout = time.Until(end)
	}
	a := &response{}
	select {
	case call := <-s.process.Go("Library.Execute", r, a, nil).Done:
		if a.Failure != nil {
			return a, a.Failure
		}
		return a, call.Error
	case <-ctx.Done():
		return &response{}, ctx.Err()
	}
}

// Put is [client.Client.Put].
func (s *Store) Put(ctx context.Context, key string, value []byte) (uint64, error) {
	a, err := s.ask(ctx, &request{Call: "put", Key: key, Value: value})
	return a.Revision, err
}

// Delete is [client.Client.Delete].
func (s *Store) Delete(ctx context.Context, key string) (found bool, revision uint64, err error) {
	a, err := s.ask(ctx, &request{Call: "delete", Key: key})
	return a.Done, a.Revision, err
}

// CompareAndSwap is [client.Client.CompareAndSwap].
func (s *Store) CompareAndSwap(ctx context.Context, key string, expected uint64, value []byte) (swapped bool, revision uint64, err error) {
	a, err := s.ask(ctx, &request{Call: "swap", Key: key, Revision: expected, Value: value})
	return a.Done, a.Revision, err
}

// Get is [client.Client.Get].
func (s *Store) Get(ctx context.Context, key string, wanted client.Freshness) (client.Item, bool, error) {
	a, err := s.ask(ctx, &request{Call: "get", Key: key, Mode: slices.Index(readModes, wanted)})
	return a.Event.Item, a.Done, err
}

// Range is [client.Client.Range] for pages of all keys.
func (s *Store) Range(ctx context.Context, r client.Range) (client.Page, error) {
	a, err := s.ask(ctx, &request{Call: "range", Key: r.After, Mode: slices.Index(readModes, r.Freshness)})
	return a.Page, err
}

// WatchAll is [client.Client.Watch] for all keys and all revisions. Call it only once.
func (s *Store) WatchAll(ctx context.Context) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		for {
			a, err := s.ask(ctx, &request{Call: "watch"})
			if !yield(a.Event, err) || err != nil {
				return
			}
		}
	}
}
