package soak

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

// A faultyStore is a store in memory that has at most one fault.
type faultyStore struct {
	mutex   sync.Mutex
	fault   string
	changes []client.Event
}

// add stores a value, or deletes the key if the value is nil.
func (s *faultyStore) add(key string, value []byte) uint64 {
	revision := uint64(len(s.changes) + 1)
	s.changes = append(s.changes, client.Event{Item: client.Item{Key: key, Value: value, Revision: revision}, Deleted: value == nil})
	return revision
}

func latest(changes []client.Event) map[string]client.Item {
	items := map[string]client.Item{}
	for _, change := range changes {
		items[change.Key] = change.Item
		if change.Deleted {
			delete(items, change.Key)
		}
	}
	return items
}

// change makes a change if a condition holds for the key's revision.
func (s *faultyStore) change(key string, value []byte, holds func(revision uint64) bool) (bool, uint64, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	now := latest(s.changes)[key].Revision
	switch {
	case s.fault == "refuses writes":
		return false, 0, &client.Error{Reason: "NO_LEADER"}
	case !holds(now):
		return false, now, nil
	case s.fault == "drops a write":
		return true, uint64(len(s.changes) + 1), nil
	case s.fault == "applies a write twice":
		s.add(key, value)
	case s.fault == "adds a key":
		s.add("other", value)
	case s.fault == "changes a value" && value != nil:
		value = append(value, '!')
	}
	revision := s.add(key, value)
	switch {
	case s.fault == "applies a refused write":
		return false, 0, &client.Error{Reason: "BUSY"}
	case s.fault == "leaves outcomes unknown" && revision%2 == 0:
		return false, 0, &client.Error{Reason: "OUTCOME_UNKNOWN", Unknown: true}
	}
	return true, revision, nil
}

func (s *faultyStore) Put(_ context.Context, key string, value []byte) (uint64, error) {
	_, revision, err := s.change(key, value, func(uint64) bool { return true })
	return revision, err
}

func (s *faultyStore) Delete(_ context.Context, key string) (bool, uint64, error) {
	return s.change(key, nil, func(now uint64) bool { return now != 0 })
}

func (s *faultyStore) CompareAndSwap(_ context.Context, key string, expected uint64, value []byte) (bool, uint64, error) {
	return s.change(key, value, func(now uint64) bool { return now == expected })
}

func (s *faultyStore) Get(_ context.Context, key string, freshness client.Freshness) (client.Item, bool, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	changes := s.changes
	switch {
	case s.fault == "refuses reads" && freshness != client.Stale(0):
		return client.Item{}, false, &client.Error{Reason: "NO_LEADER"}
	case s.fault == "lease reads are one change behind" && freshness == client.Lease:
		changes = changes[:len(changes)-1]
	case s.fault == "reads return another value":
		return client.Item{Value: []byte("other")}, true, nil
	}
	item, found := latest(changes)[key]
	return item, found, nil
}

func (s *faultyStore) List(context.Context, client.Range) iter.Seq2[client.Page, error] {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	items := latest(s.changes)
	if s.fault == "loses an old key" {
		delete(items, "00000001:step")
	}
	page := client.Page{Revision: uint64(len(s.changes)), Items: slices.Collect(maps.Values(items))}
	return func(yield func(client.Page, error) bool) { yield(page, nil) }
}

func (s *faultyStore) WatchAfter(ctx context.Context, prefix string, page client.Page) iter.Seq2[client.Event, error] {
	return s.Watch(ctx, prefix, page.Revision)
}

func (s *faultyStore) Watch(ctx context.Context, _ string, after uint64) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		for next := int(after); proccluster.Sleep(ctx, 20*time.Millisecond) == nil; {
			s.mutex.Lock()
			changes, fault := s.changes, s.fault
			s.mutex.Unlock()
			if next >= len(changes) || fault == "watches fall silent" {
				continue
			}
			event, err := changes[next], error(nil)
			next++
			switch fault {
			case "watches skip":
				next++
			case "watches repeat":
				next--
			case "watches carry old changes":
				event.Key, event.Value = changes[0].Key, changes[0].Value
			case "watches carry no values":
				event.Deleted = true
			case "watches end without an error":
				return
			case "watches end with a strange error":
				err = &client.Error{Reason: "NO_LEADER"}
			case "watches forget":
				err = &client.Error{Reason: "FORGOTTEN"}
			}
			if !yield(event, err) {
				return
			}
		}
		yield(client.Event{}, ctx.Err())
	}
}

// tryClients runs clients on a store for a step without a fault, and then for some steps with a fault. Each step lasts
// for a time and writes a key, and is checked as in a real run.
func tryClients(t *testing.T, fault string, steps int, length time.Duration) (*clients, error) {
	ctx, end := context.WithCancelCause(t.Context())
	s := &faultyStore{}
	c := &clients{store: func(int) store { return s }, rate: 10, fail: end}
	c.start(ctx)
	for step := 0; step <= steps && ctx.Err() == nil; step++ {
		c.failOn(proccluster.Sleep(ctx, length))
		c.failOn(c.awaitProgress(ctx))
		_, err := c.epoch.write(ctx, "step", "done")
		c.failOn(err)
		c.failOn(c.checkpoint(ctx, func(*contents) {}))
		s.mutex.Lock()
		s.fault = fault
		s.mutex.Unlock()
	}
	err := context.Cause(ctx)
	end(nil)
	c.stop()
	return c, err
}

// expectFinding checks that an error is a finding that begins with a pattern or, if the pattern is empty, is nil.
func expectFinding(t *testing.T, err error, pattern string) {
	t.Helper()
	_, is := errors.AsType[verdict.FindingError](err)
	if (pattern != "" || err != nil) && !(is && regexp.MustCompile("^("+cmp.Or(pattern, "$")+")").MatchString(err.Error())) {
		t.Errorf("got %v, want the finding %q", err, pattern)
	}
}

func TestEachFaultOfAStoreIsFound(t *testing.T) {
	for fault, pattern := range map[string]string{
		"loses an old key":                  "lost: the store lacks the key|diverged: watcher",
		"drops a write":                     "lost: the store is at revision",
		"lease reads are one change behind": "stale: .* operations on the key",
		"reads return another value":        "invented: a read returned",
		"adds a key":                        `invented: .* to "other"`,
		"changes a value":                   `invented: .*!"`,
		"applies a refused write":           "invented: .* were sent and not rejected|invented: a read returned",
		"applies a write twice":             "invented: .* were sent and not rejected",
		"refuses writes":                    "silent: a client's writes",
		"refuses reads":                     "silent: a client's reads",
		"watches skip":                      "skipped: a watch went from revision",
		"watches repeat":                    "skipped: a watch went from revision",
		"watches carry old changes":         "invented",
		"watches carry no values":           "diverged: watcher",
		"watches fall silent":               "silent: a watch has delivered neither",
		"watches end without an error":      "silent: a watch has ended",
		"watches end with a strange error":  "skipped: a watch has ended with an unexpected error",
	} {
		t.Run(fault, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				_, err := tryClients(t, fault, 1, 30*time.Second)
				expectFinding(t, err, pattern)
			})
		})
	}
}

func TestErrorsThatAStoreMayReturnAreCountedAndAreNoFindings(t *testing.T) {
	for fault, reason := range map[string]string{"leaves outcomes unknown": "OUTCOME_UNKNOWN", "watches forget": "watch FORGOTTEN"} {
		virtualtime.Test(t, func(t *testing.T) {
			c, err := tryClients(t, fault, 1, 30*time.Second)
			if got := c.takeImpact(); err != nil || got.Errors[reason] == 0 || got.Writes < 20 || got.Reads < 20 || got.Events < 10 {
				t.Errorf("%s: got %+v and %v, want checked requests, the error %s and no finding", fault, got, err, reason)
			}
		})
	}
}

func TestNeitherTheStoreNorTheLedgerGrows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c, err := tryClients(t, "", keptKeys+10, 0)
		if keys, writes := len(c.checked.items), len(c.epoch.ledger.writes); err != nil || keys > keptKeys+3 || writes > 10 {
			t.Errorf("got %d keys, %d writes in the ledger and %v, want about %d keys, at most 10 writes and no finding", keys, writes, err, keptKeys)
		}
	})
}

func TestAWaitIncludesTheRequestsThatFailed(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var e experience
		e.noteResult(0, writing, time.Now(), &client.Error{Reason: "LOG_FULL"})
		time.Sleep(9 * time.Second)
		e.noteResult(1, writing, time.Now(), nil)
		e.noteResult(1, reading, time.Now(), nil)
		if got := e.takeImpact(); got.LongestWriteMs != 9000 || got.LongestReadMs != 0 {
			t.Errorf("got %+v, want waits of 9000 ms for a write and 0 ms for a read", got)
		}
	})
}

func TestFullDisksMustBeRefusedWithTheReason(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		r := newRun(&Options{})
		r.clients.store = func(int) store { return &faultyStore{} }
		r.clients.epoch = &epoch{}
		expectFinding(t, r.play(t.Context(), func() { r.fillAll(nil) }), "silent: a majority of the disks is full")
	})
}
