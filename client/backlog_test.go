package client_test

import (
	"sync"
	"testing"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestABacklogOfChangesSharesALimitedNumberOfSessions(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	withCluster(t, nil, func(t *testing.T, c *cluster) {
		release := c.HoldSearch()
		var started, callers sync.WaitGroup
		for range client.ChangesMax * 3 / 2 {
			started.Add(1)
			callers.Go(func() {
				started.Done()
				if _, err := c.Put(t.Context(), "key", nil); err != nil {
					t.Error(err)
				}
			})
		}
		started.Wait()
		release()
		callers.Wait()
		if opened := c.IdleSessions(); opened > client.ChangesMax {
			t.Errorf("%d sessions were opened, want at most %d", opened, client.ChangesMax)
		}
	})
}
