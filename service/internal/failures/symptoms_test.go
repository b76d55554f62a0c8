package failures_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
)

func listedKinds(c *fixtures.Cluster, id raft.ID) (kinds []string) {
	for _, p := range hosting.ServerOf(c.Services[id].Server()).Problems().Present() {
		if !p.Kind.IsNotice {
			kinds = append(kinds, p.Kind.Name)
		}
	}
	return kinds
}

// keepAsking sends a request to a server again and again, and returns after how long it first lists a kind of problem.
func keepAsking(c *fixtures.Cluster, id raft.ID, method, path, kind string, pause, duration time.Duration) time.Duration {
	for begun := time.Now(); time.Since(begun) < duration; time.Sleep(pause) {
		if fixtures.ServeHTTP(c.T, c.Services[id], method, path, "value"); slices.Contains(listedKinds(c, id), kind) {
			return time.Since(begun)
		}
	}
	return 0
}

func withTinyQuota(_ raft.ID, c *service.Config) { c.QuotaBytes = 1 }

func TestRequestsThatKeepFailingAreAProblemAfterTenSeconds(t *testing.T) {
	for pause, want := range map[time.Duration]time.Duration{
		100 * time.Millisecond: 10 * time.Second, 25 * time.Second: 75 * time.Second, 35 * time.Second: 0,
	} {
		fixtures.WithCluster(t, 1, withTinyQuota, func(c *fixtures.Cluster) {
			got := keepAsking(c, 1, http.MethodPut, "/v1/keys/k", "failing-requests", pause, 3*time.Minute)
			if got.Truncate(time.Second) != want {
				c.Errorf("with a request every %v: got a problem after %v, want %v", pause, got, want)
			}
		})
	}
}

func TestTheProblemOfFailingRequestsEndsSoonAfterTheLastFailure(t *testing.T) {
	fixtures.WithCluster(t, 1, withTinyQuota, func(c *fixtures.Cluster) {
		keepAsking(c, 1, http.MethodPut, "/v1/keys/k", "failing-requests", 100*time.Millisecond, time.Minute)
		time.Sleep(4 * time.Second)
		before := slices.Contains(listedKinds(c, 1), "failing-requests")
		time.Sleep(2 * time.Second)
		if after := slices.Contains(listedKinds(c, 1), "failing-requests"); !before || after {
			c.Errorf("got the problem after 4s: %t, and after 6s: %t; want true and false", before, after)
		}
	})
}

func TestACallersOwnMistakesAreNoProblem(t *testing.T) {
	fixtures.WithCluster(t, 1, withTinyQuota, func(c *fixtures.Cluster) {
		for _, path := range []string{"/v1/keys/k?revision=x", "/v1/keys/k?session=77&sequence=1", "/v1/apply"} {
			if got := keepAsking(c, 1, http.MethodPost, path, "failing-requests", time.Second, 30*time.Second); got != 0 {
				c.Errorf("%s: got a problem after %v, want none", path, got)
			}
		}
	})
}

func TestAFewShortElectionsAreNoProblemButManyAre(t *testing.T) {
	fixtures.WithCluster(t, 2, func(raft.ID, *service.Config) {}, func(c *fixtures.Cluster) {
		elections := 0
		for isListed := false; !isListed && elections < 20; elections++ {
			c.Kill(2)
			isListed = keepAsking(c, 1, http.MethodPut, "/v1/keys/k", "failing-requests", 100*time.Millisecond, 3*time.Second) != 0
			c.Start(2)
			time.Sleep(5 * time.Second)
		}
		if elections < 5 || elections > 10 {
			c.Errorf("got a problem after %d outages of three seconds, want it after 5 to 10", elections)
		}
	})
}

func TestAFollowerThatCannotForwardSaysWhy(t *testing.T) {
	closedPort := func(id raft.ID, c *service.Config) { c.Server.ClientAddress = memhosts.Host(id) + ":1" }
	fixtures.WithCluster(t, 2, closedPort, func(c *fixtures.Cluster) {
		if keepAsking(c, c.Follower(), http.MethodPut, "/v1/keys/k", "failing-forwarding", time.Second, time.Minute) == 0 {
			c.Errorf("got the problems %v, want failing-forwarding", listedKinds(c, c.Follower()))
		}
	})
}

// The write gives up before its connection has failed, and no other write follows.
func TestBrokenForwardingIsListedAfterOneWriteUntilTheLeaderCanBeReached(t *testing.T) {
	const unreachable = "192.0.2.99"
	advertise := func(id raft.ID, c *service.Config) { c.Server.ClientAddress = fmt.Sprint(unreachable, ":", id) }
	fixtures.WithCluster(t, 2, advertise, func(c *fixtures.Cluster) {
		follower, leader := c.Follower(), c.Leader()
		c.Network.Cut(memhosts.Host(follower), unreachable)
		request := httptest.NewRequestWithContext(fixtures.WithTimeout(c, 100*time.Millisecond), http.MethodPut, "/v1/keys/k", nil)
		c.Services[follower].Handler().ServeHTTP(httptest.NewRecorder(), request)
		isListedAfter := func(pause time.Duration) bool {
			time.Sleep(pause)
			return slices.Contains(listedKinds(c, follower), "failing-forwarding")
		}
		if got := [...]bool{isListedAfter(5 * time.Second), isListedAfter(45 * time.Second)}; got != [...]bool{false, true} {
			c.Errorf("got the problem after 5s and 50s: %v, want it only after 50s", got)
		}
		expect.Success(c, c.Services[leader].Server().Transfer(c.Ctx, c.Status(follower).Identity.Self))
		if isListedAfter(6 * time.Second) {
			c.Error("got the problem at the new leader, want none")
		}
	})
}

func TestOneWriteThatGetsNoResponseIsAProblemOfForwardingUnlessTheLeaderRespondsToOthers(t *testing.T) {
	for _, isCut := range []bool{true, false} {
		fixtures.WithCluster(t, 2, nil, func(c *fixtures.Cluster) {
			follower, leader := c.Follower(), c.Leader()
			script := fixtures.AnsweringStatus(fixtures.StatusOfMember(leader, leader, 1, 2), nil, context.DeadlineExceeded)
			member := fixtures.NewScriptedMember(c, leader, script)
			fixtures.ExpectExchanges(c, follower, []fixtures.Exchange{{"PUT /v1/keys/k", "", 200, ""}}) // It opens the connection.
			if isCut {
				member.SetScript(fixtures.NeverAnswering)
			}
			fixtures.ServeHTTP(c.T, c.Services[follower], http.MethodPut, "/v1/keys/k", "value")
			time.Sleep(time.Minute)
			if got := slices.Contains(listedKinds(c, follower), "failing-forwarding"); got != isCut {
				c.Errorf("got the problem: %t, want %t", got, isCut)
			}
		})
	}
}

func TestTheCrashOfALeaderIsNoProblemOfForwarding(t *testing.T) {
	fixtures.WithCluster(t, 3, nil, func(c *fixtures.Cluster) {
		follower := c.Follower()
		c.Kill(c.Leader())
		if got := keepAsking(c, follower, http.MethodPut, "/v1/keys/k", "failing-forwarding", time.Second, time.Minute); got != 0 {
			c.Errorf("got the problem after %v, want none", got)
		}
	})
}
