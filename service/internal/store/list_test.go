package store_test

import (
	"testing"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/store"
)

func TestALongListBeyondTheLimitIsCountedInTheSummaries(t *testing.T) {
	fixtures.WithServices(t, 1, fixtures.WithRecorder, func(c *fixtures.Cluster) {
		c.Start()
		c.Bootstrap(memcluster.ID)
		s := c.Services[c.Leader()]
		for _, key := range []string{"a", "b"} {
			expect.Success(c, expect.ErrOf(fixtures.RequestsOf(s).Put(c.Ctx, &api.PutRequest{Key: key})))
		}
		fixtures.StoreOf(s).Lists().Add(store.ListsMax)
		defer fixtures.StoreOf(s).Lists().Add(-store.ListsMax)
		_ = fixtures.StoreOf(s).SendPages(fixtures.KeysOf(s).View(), &api.RangeRequest{Limit: 1}, func(*api.RangeResponse) error { return nil })
		if got := fixtures.CountedRefusals(c, s); got[recording.TooManyClients] != 1 {
			c.Errorf("got %v, want one refusal for too many clients", got)
		}
	})
}
