package store_test

import (
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/samples"
	"github.com/driftless-raft/driftless/service/internal/store"
)

func TestABurstEndsAWatchOnlyIfAChangeOfItsPrefixIsForgotten(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.WithFourEvents, func(c *fixtures.Cluster) {
		s, burst := recordWatch(c, 1, &api.WatchRequest{Prefix: "a"}, false), strings.Repeat("x", 3000)
		for _, step := range []struct{ keys, want string }{
			{"", "@0 running"}, {burst, "@3000 running"}, {burst + "axa", "aa@6003 running"}, {"a" + burst, "FORGOTTEN"},
		} {
			fixtures.ChangeKeys(c, step.keys, nil)
			expectWatch(c, s, step.want)
		}
	})
}

func TestAWatchOutlivesABurstWhileItSends(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.WithFourEvents, func(c *fixtures.Cluster) {
		reads := make(chan struct{})
		s := samples.RecordStream(c.Ctx, func(s *watchStream) error {
			send := func(r *api.WatchResponse) error { <-reads; return s.Send(r) }
			return fixtures.StoreOf(c.Services[1]).SendChanges(s.Ctx, &api.WatchRequest{Prefix: "a"}, false, send)
		})
		for _, keys := range []string{"a", "xxxxxxxx", "a"} {
			fixtures.ChangeKeys(c, keys, nil)
			time.Sleep(2 * store.SlowWatcherInterval)
		}
		close(reads)
		expectWatch(c, s, "@0 a@1 a@10 running")
	})
}

func TestAWatchOutlivesACommandWithMoreChangesThanTheHistoryHolds(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.WithFourEvents, func(c *fixtures.Cluster) {
		s, request := recordWatch(c, 1, &api.WatchRequest{Prefix: "a"}, false), &api.TransactRequest{}
		for _, key := range "stuvwxyaz" {
			request.Changes = append(request.Changes, &api.Change{Key: string(key)})
		}
		expect.Success(c, expect.ErrOf(fixtures.RequestsOf(c.Services[1]).Transact(c.Ctx, request)))
		expectWatch(c, s, "@0 a@9 running")
	})
}

func TestAPrefixIsNoLongerTrackedAfterItsWatch(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.WithFourEvents, func(c *fixtures.Cluster) {
		h, send := fixtures.StoreOf(c.Services[1]), func(*api.WatchResponse) error { return nil }
		_ = h.SendChanges(fixtures.WithTimeout(c, time.Second), &api.WatchRequest{Prefix: "a"}, false, send)
		fixtures.KeysOf(c.Services[1]).WithSleepers(func(s *store.Sleepers) {
			if len(s.ByPrefix())+len(s.Lengths()) > 0 {
				c.Errorf("got the prefixes %v and the lengths %v, want none", s.ByPrefix(), s.Lengths())
			}
		})
	})
}

func TestAWatchOfOneKeyOutlivesABurstOfLongerKeys(t *testing.T) {
	fixtures.WithCluster(t, 1, fixtures.WithFourEvents, func(c *fixtures.Cluster) {
		s, request := recordWatch(c, 1, &api.WatchRequest{Prefix: "a", Exact: true}, false), &api.TransactRequest{}
		for key := range strings.FieldsSeq("a1 a2 a3 a4 a5 a6 a") {
			request.Changes = append(request.Changes, &api.Change{Key: key})
		}
		expect.Success(c, expect.ErrOf(fixtures.RequestsOf(c.Services[1]).Transact(c.Ctx, request)))
		expectWatch(c, s, "@0 a@7 running")
	})
}
