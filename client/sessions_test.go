package client

import (
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/service/servicetest"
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

func TestABacklogOfChangesSharesALimitedNumberOfSessions(t *testing.T) {
	t.Parallel()
	cluster := servicetest.StartCluster(t, nil, nil)
	c, err := New(&Config{Servers: []string{cluster.Services[cluster.Leader()].Address()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.servers.search.searching <- struct{}{} // as during an outage, no caller finds the leader
	var started, callers sync.WaitGroup
	for range changesMax * 3 / 2 {
		started.Add(1)
		callers.Go(func() {
			started.Done()
			if _, err := c.Put(t.Context(), "key", nil); err != nil {
				t.Error(err)
			}
		})
	}
	started.Wait()
	c.servers.endSearch(true)
	callers.Wait()
	if opened := len(c.sessions.idle); opened > changesMax {
		t.Errorf("%d sessions were opened, want at most %d", opened, changesMax)
	}
}
