package callers

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/linearizability"
)

// An emptyStore has no keys, and answers only reads.
type emptyStore struct{ Store }

func (emptyStore) Get(context.Context, string, client.Freshness) (client.Item, bool, error) {
	return client.Item{}, false, nil
}

func (emptyStore) Range(context.Context, client.Range) (client.Page, error) {
	return client.Page{}, nil
}

func TestASearchThatIsGivenUpIsNeitherAPassNorAFinding(t *testing.T) {
	g := &Group{store: emptyStore{}}
	unanswered := make([]linearizability.KeyOperation, linearizability.OperationsMax+1)
	for i := range unanswered {
		unanswered[i] = linearizability.KeyOperation{
			Invoked: g.clock.Add(1), Returned: linearizability.Open, Unknown: true, Input: linearizability.KeyInput{Kind: linearizability.Put, Value: "x"},
		}
	}
	g.histories = map[string][]linearizability.KeyOperation{"a": unanswered}
	err := g.Judge(t.Context(), 0)
	if _, isFinding := errors.AsType[verdict.FindingError](err); err == nil || isFinding {
		t.Errorf("got %#v", err)
	}
}

// An unansweringStore gives no result until it has recovered. It applies the first put of each key, and no other change.
type unansweringStore struct {
	mutex     sync.Mutex
	items     map[string]client.Item
	recovered bool
	changes   int
	enough    chan struct{} // closed after changesInOutage changes
}

const changesInOutage = 400

func (s *unansweringStore) unknownOutcome() error {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.changes++; s.changes == changesInOutage {
		close(s.enough)
	}
	return &client.Error{Unknown: true}
}

func (s *unansweringStore) Put(_ context.Context, key string, value []byte) (uint64, error) {
	s.mutex.Lock()
	if _, found := s.items[key]; !found {
		s.items[key] = client.Item{Key: key, Value: value, Revision: uint64(len(s.items) + 1)}
	}
	s.mutex.Unlock()
	return 0, s.unknownOutcome()
}

func (s *unansweringStore) Delete(context.Context, string) (bool, uint64, error) {
	return false, 0, s.unknownOutcome()
}

func (s *unansweringStore) CompareAndSwap(context.Context, string, uint64, []byte) (bool, uint64, error) {
	return false, 0, s.unknownOutcome()
}

func (s *unansweringStore) Get(_ context.Context, key string, _ client.Freshness) (client.Item, bool, error) {
	if !s.recovered {
		return client.Item{}, false, &client.Error{}
	}
	item, found := s.items[key]
	return item, found, nil
}

func (s *unansweringStore) Range(context.Context, client.Range) (client.Page, error) {
	return client.Page{Revision: uint64(len(s.items))}, nil
}

func TestAnOutageWithManyUnknownOutcomesGetsAVerdict(t *testing.T) {
	s := &unansweringStore{items: map[string]client.Item{}, enough: make(chan struct{})}
	g := Work(s, 2*callersOfKey, rand.New(rand.NewPCG(1, 0)))
	<-s.enough
	g.End()
	s.recovered = true
	if err := g.Judge(t.Context(), 0); err != nil {
		t.Errorf("a correct store: %v", err)
	}

	for key, item := range s.items {
		item.Value = []byte("invented")
		s.items[key] = item
	}
	if err := g.Judge(t.Context(), 0); !errors.As(err, new(verdict.FindingError)) {
		t.Errorf("a store with values that no caller wrote: %v", err)
	}
}
