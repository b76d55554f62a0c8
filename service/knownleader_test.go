package service

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
)

func TestAForwardedRequestEndsWhenAnotherServerLeads(t *testing.T) {
	const begun, other = "10.0.0.1:7400", "10.0.0.2:7400"
	for name, c := range map[string]struct {
		leaders []string // one after the other, for a minute each
		ends    time.Duration
	}{
		"the leader stays":                      {[]string{begun, begun}, 0},
		"no other one is known":                 {[]string{begun, "", ""}, 0},
		"another one leads":                     {[]string{begun, other}, time.Minute},
		"another one leads after an election":   {[]string{begun, "", other}, 2 * time.Minute},
		"this server learns late that it leads": {[]string{"", begun, other}, 2 * time.Minute},
	} {
		virtualtime.Test(t, func(t *testing.T) {
			began := time.Now()
			passed, end := untilReplaced(t.Context(), begun, func(context.Context) string {
				return c.leaders[min(int(time.Since(began)/time.Minute), len(c.leaders)-1)]
			})
			defer end()
			select {
			case <-passed.Done():
				if late := time.Since(began) - c.ends; c.ends == 0 || late < formerLeaderTimeout || late > formerLeaderTimeout+2*leaderCheckInterval {
					t.Errorf("%s: it ended after %v: %v", name, time.Since(began), context.Cause(passed))
				}
			case <-time.After(time.Hour):
				if c.ends != 0 {
					t.Errorf("%s: it never ended", name)
				}
			}
		})
	}
}

func TestAReplacedLeaderHasOneSecondInARowToAnswer(t *testing.T) {
	memcluster.VirtualTime(t, func(t *testing.T) {
		leaders := []string{"new", "new", "old", "new", "", "new"} // at each check; the last one stays
		ctx, end := untilReplaced(t.Context(), "old", func(context.Context) (leader string) {
			leader, leaders = leaders[0], leaders[min(1, len(leaders)-1):]
			return leader
		})
		defer end()
		expectDuration(t, 6*leaderCheckInterval+time.Second, func() { _ = pause(ctx, time.Minute) })
		expectOutcome(t, context.Cause(ctx), "", "old does not answer, and the server at new leads now")

		ctx, end = untilReplaced(t.Context(), "old", func(context.Context) string { return "old" })
		if end(); ctx.Err() == nil {
			t.Error("the checks continue after the request has ended")
		}
	})
}

func TestTheKnownLeaderIsLookedUpAtMostTwiceAnInterval(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		known := knownLeader{checked: time.Now(), address: "old"}
		expectAfter := func(wait time.Duration, want string) {
			time.Sleep(wait)
			if got := known.check(c.Ctx, c.Services[1].Server()); got != want {
				c.Errorf("after another %v the leader is %q, want %q", wait, got, want)
			}
		}
		expectAfter(leaderCheckInterval/2-1, "old")
		expectAfter(1, memcluster.Address(1))
		stopServer(c, 1)
		expectAfter(time.Second, memcluster.Address(1))
	})
}

func TestConcurrentRequestsShareTheKnownLeader(t *testing.T) {
	t.Parallel()
	s := startEmptyService(t)
	var known knownLeader
	var requests sync.WaitGroup
	for range 4 {
		requests.Go(func() {
			if got := known.check(t.Context(), s.Server()); got != "" {
				t.Errorf("an empty server knows the leader %q", got)
			}
		})
	}
	requests.Wait()
}
