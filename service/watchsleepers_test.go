package service

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
)

func TestABurstEndsAWatchOnlyIfAChangeOfItsPrefixIsForgotten(t *testing.T) {
	WithCluster(t, 1, withFourEvents, func(c *VirtualCluster) {
		s, burst := recordWatch(c, 1, &api.WatchRequest{Prefix: "a"}, false), strings.Repeat("x", 3000)
		for _, step := range []struct{ keys, want string }{
			{"", "@0 running"}, {burst, "@3000 running"}, {burst + "axa", "aa@6003 running"}, {"a" + burst, "FORGOTTEN"},
		} {
			changeKeys(c, step.keys, nil)
			expectWatch(c, s, step.want)
		}
	})
}

func TestAWatchOutlivesABurstWhileItSends(t *testing.T) {
	WithCluster(t, 1, withFourEvents, func(c *VirtualCluster) {
		reads := make(chan struct{})
		s := recordStream(c, func(s *watchStream) error {
			send := func(r *api.WatchResponse) error { <-reads; return s.Send(r) }
			return c.Services[1].cluster.host.watch(s.ctx, &api.WatchRequest{Prefix: "a"}, false, send)
		})
		for _, keys := range []string{"a", "xxxxxxxx", "a"} {
			changeKeys(c, keys, nil)
			time.Sleep(2 * slowWatcherInterval)
		}
		close(reads)
		expectWatch(c, s, "@0 a@1 a@10 running")
	})
}

func TestAWatchOutlivesACommandWithMoreChangesThanTheHistoryHolds(t *testing.T) {
	WithCluster(t, 1, withFourEvents, func(c *VirtualCluster) {
		s, request := recordWatch(c, 1, &api.WatchRequest{Prefix: "a"}, false), &api.TransactRequest{}
		for _, key := range "stuvwxyaz" {
			request.Changes = append(request.Changes, &api.Change{Key: string(key)})
		}
		mustSucceed(c, errOf(c.Services[1].cluster.host.Transact(c.Ctx, request)))
		expectWatch(c, s, "@0 a@9 running")
	})
}

func TestAWatcherSkipsExactlyToItsNextChangeIfThatIsRemembered(t *testing.T) {
	s, random, keys := sleepers{history: 8}, rand.New(rand.NewPCG(1, 1)), ""
	s.track("a")
	for revision := uint64(1); revision < 500; revision++ {
		key := string("axxxx"[random.IntN(5)])
		keys += key
		s.changed(key, revision)
		for after := range revision {
			got, want := s.skip("a", after), after+uint64(strings.Index(keys[after:]+"a", "a"))
			if want+s.history < revision {
				want = after
			}
			if got != want {
				t.Fatalf("%s after %d: got %d, want %d", keys, after, got, want)
			}
		}
	}
}

func TestAWatcherDoesNotSkipTheChangesInASnapshot(t *testing.T) {
	s := sleepers{history: 8}
	s.track("a")
	s.loaded(5)
	s.changed("a", 6)
	if got := s.skip("a", 0); got != 0 {
		t.Errorf("got revision %d, want 0", got)
	}
}

func TestAPrefixIsNoLongerTrackedAfterItsWatch(t *testing.T) {
	WithCluster(t, 1, withFourEvents, func(c *VirtualCluster) {
		h, send := c.Services[1].cluster.host, func(*api.WatchResponse) error { return nil }
		_ = h.watch(withTimeout(c, time.Second), &api.WatchRequest{Prefix: "a"}, false, send)
		h.store().withSleepers(func(s *sleepers) {
			if len(s.byPrefix)+len(s.lengths) > 0 {
				c.Errorf("got the prefixes %v and the lengths %v, want none", s.byPrefix, s.lengths)
			}
		})
	})
}
