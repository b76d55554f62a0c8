package callers

import (
	"context"
	"errors"
	"testing"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/verdict"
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
