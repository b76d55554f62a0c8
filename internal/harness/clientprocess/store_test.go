package clientprocess

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/service/servicetest"
)

// remote returns a store that reaches a cluster by pipes, as it does with another process.
func remote(t *testing.T) *Store {
	t.Helper()
	cluster := servicetest.StartCluster(t, nil, nil)
	c, err := client.New(&client.Config{Servers: []string{cluster.Services[1].Address()}})
	if err != nil {
		t.Fatal(err)
	}
	in, requests := io.Pipe()
	answers, out := io.Pipe()
	served := make(chan error, 1)
	go func() {
		err := Serve(c, in, out)
		served <- errors.Join(err, out.Close(), c.Close())
	}()
	t.Cleanup(func() {
		_ = requests.Close()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return NewStore(requests, answers)
}

func TestAStoreAnswersAsTheLibraryOfTheOtherProcessDoes(t *testing.T) {
	s := remote(t)
	ctx, cancel := context.WithTimeout(t.Context(), servicetest.Timeout)
	defer cancel()
	first, err := s.Put(ctx, "name", []byte("Ada"))
	if err != nil {
		t.Fatal(err)
	}
	if swapped, revision, err := s.CompareAndSwap(ctx, "name", first+1, nil); swapped || revision != first || err != nil {
		t.Errorf("a swap in vain: %v, %d, %v", swapped, revision, err)
	}
	swapped, second, err := s.CompareAndSwap(ctx, "name", first, []byte("Grace"))
	if !swapped || second != first+1 || err != nil {
		t.Errorf("a swap: %v, %d, %v", swapped, second, err)
	}
	for _, freshness := range []client.Freshness{client.Linearizable, client.Lease} {
		if item, found, err := s.Get(ctx, "name", freshness); !found || string(item.Value) != "Grace" || item.Revision != second || err != nil {
			t.Errorf("%v: %v, %v, %v", freshness, item, found, err)
		}
	}
	if page, err := s.Range(ctx, client.Range{}); len(page.Items) != 1 || page.Revision != second || page.More || err != nil {
		t.Errorf("%+v, %v", page, err)
	}
	if found, third, err := s.Delete(ctx, "name"); !found || third != second+1 || err != nil {
		t.Errorf("a deletion: %v, %d, %v", found, third, err)
	}
	seen := 0
	for event, err := range s.WatchAll(ctx) {
		if seen++; err != nil || event.Revision != uint64(seen) || event.Deleted != (seen == 3) {
			t.Fatalf("event %d: %+v, %v", seen, event, err)
		}
		if seen == 3 {
			break
		}
	}
	_, err = s.Put(ctx, "", nil)
	if refused := (*client.Error)(nil); !errors.As(err, &refused) || refused.Reason != "BAD_KEY" || refused.Unknown {
		t.Errorf("a key that is none: %#v", err)
	}
}

func TestAStoreWhoseProcessHasEndedSaysSo(t *testing.T) {
	in, requests := io.Pipe()
	answers, out := io.Pipe()
	s := NewStore(requests, answers)
	go func() {
		_, _ = in.Read(make([]byte, 1))
		_, _ = in.Close(), out.Close()
	}()
	if _, err := s.Put(t.Context(), "name", nil); err == nil {
		t.Error("a put is acknowledged by a process that has ended")
	}
}
