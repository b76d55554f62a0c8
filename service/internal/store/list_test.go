package store_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/slow"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/samples"
)

type listStream = samples.RecordedStream[struct{}, api.RangeResponse]

// startLists starts lists with a page for each key, whose clients need the given time for each page.
func startLists(c *fixtures.Cluster, count int, perPage time.Duration) (lists []*listStream) {
	s := c.Services[1]
	for range count {
		lists = append(lists, samples.RecordStream(c.Ctx, func(stream *listStream) error {
			ctx, end := context.WithCancel(stream.Ctx)
			defer end()
			return fixtures.StoreOf(s).SendPages(fixtures.KeysOf(s).View(), &api.RangeRequest{Limit: 1}, func(*api.RangeResponse) error {
				select {
				case <-time.After(perPage):
				case <-ctx.Done():
				}
				return ctx.Err()
			})
		}))
		synctest.Wait()
	}
	return lists
}

func expectLists(c *fixtures.Cluster, lists []*listStream, want string) {
	c.Helper()
	for i, list := range lists {
		if got := list.Outcome(); got != want {
			c.Errorf("list %d: got %s, want %s", i, got, want)
		}
	}
}

func TestStalledListsDoNotKeepOutAListThatIsRead(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		fixtures.PutKeys(c.T, c.Services[1], "a", "b", "c")
		patient, spare := startLists(c, 64, time.Minute), startLists(c, 16, 3100*time.Millisecond)
		time.Sleep(3 * time.Second)
		expectLists(c, spare, "TOO_SLOW")
		read := startLists(c, 16, 2900*time.Millisecond)
		time.Sleep(3 * time.Minute)
		expectLists(c, append(read, patient...), "OK")
	})
}

func TestAListMayStallOnceTheListsBeforeItHaveEnded(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		fixtures.PutKeys(c.T, c.Services[1], "a", "b")
		startLists(c, 64, time.Second)
		late := startLists(c, 1, time.Minute)
		time.Sleep(2 * time.Minute)
		expectLists(c, late, "OK")
	})
}

func TestListsThatStallForAnHourEndAfterTenMinutesAndKeepNoListOut(t *testing.T) {
	fixtures.WithCluster(t, 1, nil, func(c *fixtures.Cluster) {
		c.Ctx = c.Context() // The cluster's own context would end too soon.
		fixtures.PutKeys(c.T, c.Services[1], "a", "b")
		for range slow.Pick(1, 6) {
			stalled := startLists(c, 80, time.Hour)
			time.Sleep(5 * time.Second)
			read := startLists(c, 1, time.Second)
			time.Sleep(10 * time.Minute)
			expectLists(c, read, "OK")
			expectLists(c, stalled, "TOO_SLOW")
		}
	})
}

func TestALongListBeyondTheLimitIsCountedInTheSummaries(t *testing.T) {
	fixtures.WithServices(t, 1, fixtures.WithRecorder, func(c *fixtures.Cluster) {
		c.Start()
		c.Bootstrap(memcluster.ID)
		s := c.Services[c.Leader()]
		fixtures.PutKeys(c.T, s, "a", "b")
		startLists(c, 80, time.Second)
		expectLists(c, startLists(c, 1, 0), "BUSY")
		if got := fixtures.CountedRefusals(c, s); got[recording.TooManyClients] != 1 {
			c.Errorf("got %v, want one refusal for too many clients", got)
		}
	})
}
