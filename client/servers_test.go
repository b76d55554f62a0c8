package client

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
)

func TestAServerThatCannotBeReachedIsSkipped(t *testing.T) {
	inVirtualTime(t, func(_ *testing.T, f *fakeCluster) {
		f.start("a")
		f.start("b")
		c := f.clientWith(&Config{Servers: []string{"a", "down", "b"}, Cluster: 7})
		for range 4 {
			c.Get(f.ctx, "key", Stale(0))
		}
		f.expectRequests("0s a get, 10ms b get, 10ms a get, 10ms b get")
	})
}

func TestOnlyAnotherServerOfTheSameClusterCanNameANewLeader(t *testing.T) {
	for name, c := range map[string]struct {
		config       Config // a is silent
		leader, want string
	}{
		"a new leader":            {Config{Servers: []string{"a", "b"}, Cluster: 7}, "c", "c"},
		"the same leader":         {Config{Servers: []string{"a", "b"}, Cluster: 7}, "a", ""},
		"the cluster is unknown":  {Config{Servers: []string{"a", "b"}}, "c", "c"},
		"another cluster":         {Config{Servers: []string{"a", "b"}, Cluster: 9}, "c", ""},
		"no other server":         {Config{Servers: []string{"a"}}, "c", ""},
		"the other one is silent": {Config{Servers: []string{"a", "down"}}, "c", ""},
	} {
		runInVirtualTime(t, name, func(t *testing.T, f *fakeCluster) {
			f.start("a").leader, f.start("b").leader = c.leader, c.leader
			client := f.clientWith(&c.config)
			silent := stall{over: f.serverOf(client, "a").direct(), since: time.Now(), needsLeader: true}
			leaderAfter := func(wait time.Duration) string {
				return cmp.Or(silent.awaitBetterWay(f.withTimeout(wait)), &Error{}).leader
			}
			if got := leaderAfter(time.Millisecond); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			client.Close()
			if got := leaderAfter(time.Second); got != "" {
				t.Errorf("a closed client got %q", got)
			}
		})
	}
}

func TestManyGoroutinesMayUseAndAddServers(t *testing.T) {
	f := newFakeCluster(t)
	c := f.clientWith(&Config{Servers: []string{"a", "b"}, Cluster: 7})
	s, a, added := &c.servers, f.serverOf(c, "a"), 0
	add := func() {
		added++
		s.at(fmt.Sprint("server", added))
	}
	find := func() {
		s.search.searching <- struct{}{}
		s.leaderFound(a, true)
	}
	fail := func() { s.attemptFailed(t.Context(), a, false, &Error{}) }
	concurrently(add, func() { s.next(nil) }, func() { s.connected() }, func() { s.candidates() }, func() { s.candidate() })
	concurrently(find, fail, func() { s.candidate() }, func() {
		_, searching, _ := s.leader(t.Context())
		s.endSearch(searching)
	})
	concurrently(func() { s.confirmCluster(7) }, func() { s.handleClusterRefusal(a, &Error{Reason: protocol.WrongCluster, cluster: 9}) })
	concurrently(add, func() { s.close() })
	if got := len(s.known); got != 2+added {
		t.Errorf("%d servers are known, want %d", got, 2+added)
	}
}
