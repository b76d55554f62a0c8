package soak

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

// A faultyStore is a store in memory that has one fault from its 20th change on.
type faultyStore struct {
	fault string

	mutex   sync.Mutex
	changes []client.Item
}

func (s *faultyStore) has(fault string) bool { return s.fault == fault && len(s.changes) >= 20 }

func (s *faultyStore) add(key string, value []byte) uint64 {
	s.changes = append(s.changes, client.Item{Key: key, Value: value, Revision: uint64(len(s.changes) + 1)})
	return uint64(len(s.changes))
}

func latest(changes []client.Item) map[string]client.Item {
	items := map[string]client.Item{}
	for _, item := range changes {
		items[item.Key] = item
	}
	return items
}

func (s *faultyStore) CompareAndSwap(_ context.Context, key string, expected uint64, value []byte) (bool, uint64, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.fault == "full" {
		return false, 0, &client.Error{Reason: "LOG_FULL"}
	}
	if now := latest(s.changes)[key].Revision; now != expected {
		return false, now, nil
	}
	switch {
	case s.has("refuses writes"):
		return false, 0, &client.Error{Reason: "NO_LEADER"}
	case s.has("applies a write twice"):
		s.add(key, value)
	case s.has("adds a key"):
		s.add("other", value)
	case s.has("changes a value"):
		value = append(value, '!')
	}
	revision := s.add(key, value)
	switch {
	case s.has("applies a refused write"):
		return false, 0, &client.Error{Reason: "BUSY"}
	case s.has("leaves outcomes unknown"):
		return false, 0, &client.Error{Reason: "OUTCOME_UNKNOWN", Unknown: true}
	}
	return true, revision, nil
}

func (s *faultyStore) Get(_ context.Context, key string, _ client.Freshness) (client.Item, bool, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	changes := s.changes
	switch {
	case s.has("refuses reads"):
		return client.Item{}, false, &client.Error{Reason: "NO_LEADER"}
	case s.has("reads are one change behind"):
		changes = changes[:len(changes)-1]
	}
	item, found := latest(changes)[key]
	return item, found, nil
}

func (s *faultyStore) Range(context.Context, client.Range) (client.Page, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	page := client.Page{Revision: uint64(len(s.changes))}
	for _, item := range latest(s.changes) {
		if !s.has("loses an old key") || item.Key != s.changes[0].Key {
			page.Items = append(page.Items, item)
		}
	}
	return page, nil
}

func (s *faultyStore) WatchAfter(ctx context.Context, _ string, page client.Page) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		for next := int(page.Revision); proccluster.Sleep(ctx, 20*time.Millisecond) == nil; {
			s.mutex.Lock()
			changes, faulty := s.changes, next >= 20
			s.mutex.Unlock()
			if next >= len(changes) || faulty && s.fault == "watches fall silent" {
				continue
			}
			event, err := client.Event{Item: changes[next]}, error(nil)
			switch next++; {
			case !faulty:
			case s.fault == "watches skip":
				next++
			case s.fault == "watches repeat":
				next--
			case s.fault == "watches carry old changes":
				event.Key, event.Value = changes[0].Key, changes[0].Value
			case s.fault == "watches end without an error":
				return
			case s.fault == "watches end with an error":
				err = &client.Error{Reason: "FORGOTTEN"}
			}
			if !yield(event, err) {
				return
			}
		}
		yield(client.Event{}, ctx.Err())
	}
}

// tryClients runs clients on a store for some seconds, and then checks them as after a step.
func tryClients(t *testing.T, s *faultyStore) (ClientImpact, error) {
	c := &clients{store: func() store { return s }}
	ctx, end := context.WithCancelCause(t.Context())
	c.start(ctx, 10, end)
	_ = proccluster.Sleep(ctx, 10*time.Second)
	err := c.awaitProgress(ctx)
	if err == nil {
		_, err = c.audit(ctx)
	}
	err = cmp.Or(context.Cause(ctx), err)
	end(nil)
	c.tasks.Wait()
	return c.takeImpact(), err
}

// expectFinding checks that an error is a finding that begins with a pattern.
func expectFinding(t *testing.T, err error, pattern string) {
	t.Helper()
	if _, is := errors.AsType[verdict.FindingError](err); !is || !regexp.MustCompile("^("+pattern+")").MatchString(err.Error()) {
		t.Errorf("got %v, want the finding %q", err, pattern)
	}
}

func TestEachFaultOfAStoreIsFound(t *testing.T) {
	for fault, pattern := range map[string]string{
		"loses an old key":             "lost: the store has version 0",
		"reads are one change behind":  "stale: a read",
		"adds a key":                   `invented: .* to "other"`,
		"changes a value":              `invented: no client has written ".*!"`,
		"applies a refused write":      "invented: .* its writer was last acknowledged",
		"applies a write twice":        "skipped: a watch went from version",
		"refuses writes":               "silent: a writer",
		"refuses reads":                "silent: a reader",
		"watches skip":                 "skipped: a watch went from revision 21 to 23",
		"watches repeat":               "skipped: a watch went from revision 21 to 21",
		"watches carry old changes":    "skipped: a watch went from version",
		"watches fall silent":          "silent: a watcher",
		"watches end without an error": "silent: a watch has ended",
	} {
		t.Run(fault, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				_, err := tryClients(t, &faultyStore{fault: fault})
				expectFinding(t, err, pattern)
			})
		})
	}
}

func TestErrorsThatAStoreMayReturnAreCountedAndAreNoFindings(t *testing.T) {
	for fault, reason := range map[string]string{"leaves outcomes unknown": "OUTCOME_UNKNOWN", "watches end with an error": "watch FORGOTTEN"} {
		virtualtime.Test(t, func(t *testing.T) {
			noticed, err := tryClients(t, &faultyStore{fault: fault})
			if err != nil || noticed.Errors[reason] == 0 || noticed.Writes < 20 || noticed.Reads < 20 || noticed.Events < 20 {
				t.Errorf("%s: %+v, %v", fault, noticed, err)
			}
		})
	}
}

func TestAWriterFindsThatItsLastWriteIsLost(t *testing.T) {
	c := &clients{store: func() store { return &faultyStore{} }}
	for key := range keys {
		c.written[key], c.revisions[key] = 1, 1
	}
	expectFinding(t, c.write(t.Context(), 0), "lost: .* is at revision 0")
}

func TestAValueThatIsStillToBeWrittenIsInvented(t *testing.T) {
	expectFinding(t, new(expectedValues).checkRead(3, 0, client.Item{Value: valueOf(3, 1)}, true), "invented")
}

func TestTheWaitOfAHeldWriterIsReported(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := &faultyStore{}
		c := &clients{store: func() store { return s }}
		ctx, end := context.WithCancelCause(t.Context())
		c.start(ctx, 10, end)
		err := cmp.Or(c.awaitProgress(ctx), c.withWritersPaused(ctx, func() error { return proccluster.Sleep(ctx, 9*time.Second) }), c.awaitProgress(ctx))
		end(nil)
		c.tasks.Wait()
		if noticed := c.takeImpact(); err != nil || noticed.LongestWriteMs < 8000 || noticed.LongestReadMs != 0 {
			t.Errorf("%+v, %v", noticed, err)
		}
	})
}

func TestFullDisksMustBeRefusedWithTheReason(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s, r := &faultyStore{}, newRun(&Options{})
		r.clients.store = func() store { return s }
		expectFinding(t, r.fillAll(t.Context(), nil), "silent: all disks are full")
		s.fault = "full"
		if err := r.fillAll(t.Context(), nil); err != nil {
			t.Error(err)
		}
	})
}
