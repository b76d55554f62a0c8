package store_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/internal/protocol/errorinfo"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/service/internal/samples"
	"github.com/driftless-raft/driftless/service/internal/store"
)

func lockLikeRequest(key string) *api.TransactRequest {
	return &api.TransactRequest{Conditions: []*api.Condition{{Key: key}}, Changes: []*api.Change{{Key: key, TtlMs: 5000}}}
}

func TestAStoreFarBeyondItsQuotaAdmitsOnlyLocks(t *testing.T) {
	fixtures.WithCluster(t, 1, func(_ raft.ID, c *service.Config) { c.QuotaBytes = 1 }, func(c *fixtures.Cluster) {
		fixtures.ChangeKeys(c, "abcd", make([]byte, 1<<20))
		for name, adapt := range map[string]func(*api.TransactRequest){
			"a lock":          func(*api.TransactRequest) {},
			"no condition":    func(r *api.TransactRequest) { r.Conditions = nil },
			"another key":     func(r *api.TransactRequest) { r.Conditions[0].Key = "other" },
			"a revision":      func(r *api.TransactRequest) { r.Conditions[0].Revision = 1 },
			"no time to live": func(r *api.TransactRequest) { r.Changes[0].TtlMs = 0 },
			"a long time":     func(r *api.TransactRequest) { r.Changes[0].TtlMs = store.ReservedTTLMax.Milliseconds() + 1 },
			"a long value":    func(r *api.TransactRequest) { r.Changes[0].Value = make([]byte, 1024) },
			"two keys":        func(r *api.TransactRequest) { r.Changes = append(r.Changes, &api.Change{Key: "other"}) },
		} {
			request, want := lockLikeRequest(name), protocol.QuotaExceeded
			if adapt(request); name == "a lock" {
				want = ""
			}
			if got, _ := errorinfo.Reason(expect.ErrOf(fixtures.RequestsOf(c.Services[1]).Transact(c.Ctx, request))); got != want {
				c.Errorf("%s: got %q, want %q", name, got, want)
			}
		}
	})
}

func TestAFullReserveHasRoomOnlyForItsOwnLocksAndInPlaceOfThoseThatAreGone(t *testing.T) {
	m, begun := store.NewMachine(1, 2), time.Unix(1, 0)
	take := func(key string, after time.Duration) bool {
		return m.QuotaReserve().Take(operations.Transact{TransactRequest: lockLikeRequest(key)}, m.View(), begun.Add(after))
	}
	take("gone", 0)
	for i := range protocol.ReservedLocksMax - 1 {
		take(fmt.Sprint(i), 0)
		m.Apply(1, samples.DirectPut(fmt.Sprint(i)))
	}
	for _, step := range []struct {
		key   string
		after time.Duration
		want  bool
	}{{"new", 0, false}, {"7", 0, true}, {"new", store.ReservationTime, true}, {"next", store.ReservationTime + time.Second, false}} {
		if got := take(step.key, step.after); got != step.want {
			t.Errorf("%q after %v: got %v, want %v", step.key, step.after, got, step.want)
		}
	}
}
