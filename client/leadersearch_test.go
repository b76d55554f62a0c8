package client

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestTheSearchFollowsRedirectsAndPausesAfterOtherFailures(t *testing.T) {
	noLeader := serverError(protocol.NoLeader, time.Millisecond)
	for name, c := range map[string]struct {
		a, b, c []error // the first answers of each server; the client is configured with a and b
		want    string
	}{
		"a redirect":                 {[]error{redirectTo("c")}, nil, nil, "0s a get, 0s c get, 0s c get"},
		"no leader":                  {[]error{noLeader}, []error{noLeader}, nil, "0s a get, 10ms b get, 20ms a get, 20ms a get"},
		"a server names itself":      {[]error{redirectTo("a")}, nil, nil, "0s a get, 10ms b get, 10ms b get"},
		"a server names no address":  {[]error{redirectTo("%")}, nil, nil, "0s a get, 10ms b get, 10ms b get"},
		"two name each other":        {[]error{redirectTo("c")}, nil, []error{redirectTo("a")}, "0s a get, 0s c get, 10ms a get, 10ms a get"},
		"the named one doesn't lead": {[]error{redirectTo("c")}, nil, []error{noLeader}, "0s a get, 0s c get, 10ms b get, 10ms b get"},
		"the leader changes":         {[]error{nil, redirectTo("c")}, nil, nil, "0s a get, 0s a get, 0s c get"},
		"the leader steps down":      {[]error{nil, noLeader}, nil, nil, "0s a get, 0s a get, 0s b get"},
	} {
		runInVirtualTime(t, name, func(_ *testing.T, f *fakeCluster) {
			f.start("a").script, f.start("b").script, f.start("c").script = inSequence(c.a...), inSequence(c.b...), inSequence(c.c...)
			client := f.client("a", "b")
			f.get(client)
			f.get(client)
			f.expectRequests(c.want)
		})
	}
}

func TestAfterAFailedRedirectTheSearchRetriesAServerThatHasRefusedButNotASilentOne(t *testing.T) {
	for _, row := range []struct {
		wasRedirected, isSilent bool
		want                    string
	}{{true, false, "a"}, {true, true, "b"}, {false, false, "b"}} {
		inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
			c := f.client("a", "b")
			refusing := f.serverOf(c, "a").link()
			refusing.refusals.Store(&refusals{time.Now(), time.Now()})
			refusing.socket.Load().isSilent.Store(row.isSilent)
			c.servers.search.redirected = row.wasRedirected
			if got := c.servers.candidate(); got != f.serverOf(c, row.want) {
				t.Errorf("got %s, want %+v", got.address, row)
			}
		})
	}
}

func TestOneCallerSearchesAndThenAllOthersSendAtOnce(t *testing.T) {
	inVirtualTime(t, func(_ *testing.T, f *fakeCluster) {
		f.start("a").script = always(serverError(protocol.NoLeader, time.Millisecond))
		f.start("b").script = succeedAfter(time.Millisecond)
		c := f.client("a", "b")
		var callers sync.WaitGroup
		for range 3 {
			callers.Go(func() { f.get(c) })
		}
		callers.Wait()
		f.expectRequests("0s a get, 10ms b get, 11ms b get, 11ms b get")
	})
}

func TestCallersWaitForASearchOnlyWhileTheLeaderIsUnknown(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, f *fakeCluster) {
		c := f.client("a", "b")
		a, searching, _ := c.servers.leader(f.ctx)
		if _, _, err := c.servers.leader(f.withTimeout(time.Second)); !searching || !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("the first caller searches: %v; the second: %v", searching, err)
		}
		c.servers.leaderFound(a, searching)
		c.servers.attemptFailed(f.ctx, f.serverOf(c, "b"), false, errorOf(redirectTo("c"))) // an old request
		if got, searching, err := c.servers.leader(f.ctx); got != a || searching || err != nil {
			t.Errorf("got %v, searching: %v, %v", got, searching, err)
		}
		if got := c.servers.candidate(); got != a {
			t.Errorf("a caller that has just begun to search tries %s", got.address)
		}
	})
}

// Only the short pauses after the loss of a leader precede the backoff.
func TestEveryPauseOfAClientsFirstSearchCountsTowardsItsBackoff(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, _ *fakeCluster) {
		search := newLeaderSearch()
		want := search.nextPause() + search.nextPause()
		if got := search.pauses.paused; got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
