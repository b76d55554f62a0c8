package clientprocess

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/client"
)

// A Store accesses the cluster through the client library of another process,
// which runs [Serve].
type Store struct {
	mutex   sync.Mutex
	to      *json.Encoder
	number  uint64
	waiting map[uint64]*waiter // by the requests' numbers
	ended   chan struct{}      // closed when there will be no more answers
}

// A waiter waits for the answers to one request.
type waiter struct {
	answers chan *answer
	left    chan struct{} // left is closed when the waiter wants no more answers.
}

// NewStore writes requests to the other process, and reads its answers until it ends.
func NewStore(requests io.Writer, answers io.Reader) *Store {
	s := &Store{to: json.NewEncoder(requests), waiting: map[uint64]*waiter{}, ended: make(chan struct{})}
	go func() {
		defer close(s.ended)
		for from := json.NewDecoder(bufio.NewReader(answers)); ; {
			a := &answer{}
			if from.Decode(a) != nil {
				return
			}
			s.mutex.Lock()
			w := s.waiting[a.Number]
			s.mutex.Unlock()
			if w == nil {
				continue
			}
			select {
			case w.answers <- a:
			case <-w.left:
			}
		}
	}()
	return s
}

var errEnded = errors.New("the process with the other client library has ended")

// send sends a request. Answers are delivered until the caller calls leave.
func (s *Store) send(r *request) (answers <-chan *answer, leave func(), err error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.number++
	r.Number = s.number
	w := &waiter{make(chan *answer), make(chan struct{})}
	s.waiting[r.Number] = w
	leave = func() {
		s.mutex.Lock()
		defer s.mutex.Unlock()
		delete(s.waiting, r.Number)
		close(w.left)
	}
	return w.answers, leave, s.to.Encode(r)
}

// ask makes one call. The other process enforces the context's deadline.
func (s *Store) ask(ctx context.Context, r *request) (*answer, error) {
	const most = time.Minute
	r.TimeoutMs = most.Milliseconds()
	if end, limited := ctx.Deadline(); limited {
		r.TimeoutMs = max(1, time.Until(end).Milliseconds())
	}
	answers, leave, err := s.send(r)
	defer leave()
	if err != nil {
		return &answer{}, err
	}
	select {
	case a := <-answers:
		return a, a.Failure.err()
	case <-s.ended:
		return &answer{}, errEnded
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

// nameOf returns the name that requests use for a read consistency.
func nameOf(wanted client.Freshness) string {
	for name, known := range freshness {
		if known == wanted {
			return name
		}
	}
	return "linearizable"
}

// Get is [client.Client.Get].
func (s *Store) Get(ctx context.Context, key string, wanted client.Freshness) (client.Item, bool, error) {
	a, err := s.ask(ctx, &request{Call: "get", Key: key, Freshness: nameOf(wanted)})
	if err != nil {
		return client.Item{}, false, err
	}
	return a.Items[0], a.Done, nil
}

// Range is [client.Client.Range] for pages of all keys.
func (s *Store) Range(ctx context.Context, r client.Range) (client.Page, error) {
	a, err := s.ask(ctx, &request{Call: "range", Key: r.After, Freshness: nameOf(r.Freshness)})
	return client.Page{Items: a.Items, Revision: a.Revision, More: a.More}, err
}

// Watch is [client.Client.Watch].
func (s *Store) Watch(ctx context.Context, prefix string, after uint64) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		answers, leave, err := s.send(&request{Call: "watch", Key: prefix, Revision: after})
		defer leave()
		for err == nil {
			select {
			case a := <-answers:
				if err = a.Failure.err(); err == nil && !yield(client.Event{Item: a.Items[0], Deleted: a.Done}, nil) {
					return
				}
			case <-s.ended:
				err = errEnded
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		yield(client.Event{}, err)
	}
}
