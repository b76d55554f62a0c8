package client

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestCopiesOfASessionNumberTheirCommandsDifferently(t *testing.T) {
	original := session{id: 1, sequence: 7}
	copied := original
	for range 3 { // one in 16 million steps is the same
		if one, two := original.next(), copied.next(); one != two && one > 7 && two > 7 {
			return
		}
	}
	t.Error("two copies have used the same number three times")
}

// commandsIn returns the session of each put, and whether it has a higher sequence number than the one before, or the same.
func commandsIn(requests []fakeRequest) string {
	var commands []string
	last := map[uint64]uint64{}
	for _, r := range requests {
		if s := r.message.(*api.Question).GetPut().GetSession(); s != nil {
			order := map[int]string{-1: "lower", 0: "same", 1: "next"}[cmp.Compare(s.GetSequence(), last[s.GetId()])]
			commands, last[s.GetId()] = append(commands, fmt.Sprint(s.GetId(), " ", order)), s.GetSequence()
		}
	}
	return strings.Join(commands, ", ")
}

func TestASessionIsUsedUntilTheClusterEndsIt(t *testing.T) {
	unknown, ended := serverError(protocol.OutcomeUnknown, 0), serverError(protocol.SessionEnded, 0)
	for name, c := range map[string]struct {
		answers      []error // to the first of two puts
		reason, want string
	}{
		"success":                {nil, "", "701 next, 701 next"},
		"a retry":                {[]error{unknown}, "", "701 next, 701 same, 701 next"},
		"a refusal":              {[]error{serverError(protocol.QuotaExceeded, 0)}, protocol.QuotaExceeded, "701 next, 701 next"},
		"ended":                  {[]error{ended}, "", "701 next, 702 next, 702 next"},
		"overtaken":              {[]error{serverError(protocol.SessionOvertaken, 0)}, "", "701 next, 702 next, 702 next"},
		"ended after an attempt": {[]error{unknown, ended}, protocol.SessionEnded, "701 next, 701 same, 702 next"},
	} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			f.start("a").script = inSequence(append([]error{nil}, c.answers...)...)
			client := f.client("a")
			if _, err := client.Put(f.ctx, "key", nil); errorOf(err).Reason != c.reason || (err == nil) != (c.reason == "") {
				t.Errorf("got %v, want reason %q", err, c.reason)
			}
			f.put(client)
			if got := commandsIn(f.received()); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestConcurrentChangesHaveDifferentSessions(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a").script = succeedAfter(time.Millisecond)
		c := f.client("a")
		f.put(c)
		var callers sync.WaitGroup
		callers.Go(func() { f.put(c) })
		callers.Go(func() { f.put(c) })
		callers.Wait()
		if got, want := commandsIn(f.received()), "701 next, 701 next, 702 next"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestManyGoroutinesMayTakeAndReturnSessions(t *testing.T) {
	var pool sessionPool
	taken := 0
	concurrently(func() { pool.put(&session{}) }, func() {
		if pool.take() != nil {
			taken++
		}
	})
	if taken+len(pool.idle) != 50 {
		t.Errorf("of 50 sessions %d were taken, and %d are idle", taken, len(pool.idle))
	}
}

func TestAChangeBeyondTheLimitWaitsAndSaysWhyItWasNotSent(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		f.start("a")
		c := f.client("a")
		for range changesMax {
			c.sessions.admit(f.ctx)
		}
		_, err := c.Put(f.withTimeout(time.Second), "key", nil)
		expectFailure(t, err, "", "the change was not sent: 4096 others of this client have no answer yet (context deadline exceeded)")
		f.expectRequests("")
		for len(c.sessions.inUse) > 0 {
			<-c.sessions.inUse
		}
	})
}

func TestARevisionOfAReplacedClusterIsNoConditionInTheNewOne(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		a := f.start("a")
		c := f.client("a")
		swap := func(expected uint64) error { return errOfPair(c.CompareAndSwap(f.ctx, "key", expected, nil)) }
		if err := errors.Join(swap(5), swap(5)); err != nil {
			t.Errorf("in the first cluster: %v", err)
		}
		a.cluster = 8
		if err := swap(0); err != nil {
			t.Errorf("without a revision: %v", err)
		}
		a.cluster = 9
		expectFailure(t, swap(5), protocol.WrongCluster, "revision 5 belongs to cluster 0000000000000008, which was replaced by another one: read again")
		f.received()
		f.put(c)
		f.expectRequests("0s a put") // in the session that was opened for the refused change
	})
}
