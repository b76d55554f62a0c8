package requests_test

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/internal/harness/memcluster"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/service/internal/expect"
	"github.com/driftless-raft/driftless/service/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/typed"
)

// docs/reference/limits.md lets one call of the machine take 10 s. These two take 6 s each.
func TestTwoCallsWithinTheBoundKeepTheLeader(t *testing.T) {
	fixtures.WithCluster(t, 3, fixtures.Sleepy, func(c *fixtures.Cluster) {
		defer fixtures.ExpectSameTerm(c)()
		through := c.NewClient()
		var callers sync.WaitGroup
		callers.Go(func() { _, _ = typed.Apply[int](c.Ctx, through, 6*time.Second) })
		time.Sleep(time.Second)
		callers.Go(func() { _, _ = typed.Query[int](c.Ctx, through, 6*time.Second, client.Linearizable) })
		callers.Wait()
		time.Sleep(5 * time.Second)
	})
}

// A reporter takes as long over a question as that says, and counts those that take any time.
type reporter struct {
	ledger.Ledger

	reports *atomic.Int32
}

func (r *reporter) Query(question []byte) []byte { return r.report(context.Background(), question) }

func (r *reporter) report(ctx context.Context, question []byte) []byte {
	if takes, _ := time.ParseDuration(string(question)); takes > 0 {
		r.reports.Add(1)
		environment.Sleep(ctx, takes)
	}
	return r.Ledger.Query(nil)
}

func withReporters(t *testing.T, beside bool, test func(c *fixtures.Cluster, reports *atomic.Int32)) {
	t.Helper()
	var reports atomic.Int32
	fixtures.WithCluster(t, 3, fixtures.ShortLogAnd(func(c *service.Config) {
		r := &reporter{reports: &reports}
		if c.Machine = statemachine.Adapt(r); beside {
			c.Query = r.report
		}
	}), func(c *fixtures.Cluster) { test(c, &reports) })
}

func TestALongQueryRunsAtOneServerUntilItEnds(t *testing.T) {
	for _, freshness := range []client.Freshness{client.Linearizable, client.Stale(0)} {
		withReporters(t, false, func(c *fixtures.Cluster, reports *atomic.Int32) {
			if _, err := c.NewClient().Query(c.Ctx, []byte("90s"), freshness); err != nil || reports.Load() != 1 {
				c.Errorf("got %d runs and %v, want one", reports.Load(), err)
			}
		})
	}
}

// An earlier outage has made the client's inquiries rare, so a second stall at the frozen leader would last for seconds.
func TestAQueryThatWasRunningAtAFrozenLeaderIsNotSentThereAgain(t *testing.T) {
	const takes, failover = 600 * time.Millisecond, 5 * time.Second // docs/program/failover.md gives that time.
	// The pauses between the inquiries are random.
	for range 15 {
		withReporters(t, true, func(c *fixtures.Cluster, reports *atomic.Int32) {
			through := c.NewClient()
			expect.Success(c, expect.ErrOf(through.Apply(c.Ctx, nil)))
			for id := range c.Services {
				c.Isolate(id)
			}
			ended := fixtures.InBackground(func() error {
				return expect.ErrOf(through.Query(c.Ctx, []byte(takes.String()), client.Linearizable))
			})
			time.Sleep(3 * time.Second)
			c.Network.Heal()
			c.Until("the query runs", func() bool { return reports.Load() > 0 })
			time.Sleep(takes / 2)

			leader, frozenAt := c.Leader(), time.Now()
			c.Isolate(leader)
			c.Network.Cut(memcluster.ClientHost, memhosts.Host(leader))
			if err := <-ended; err != nil || time.Since(frozenAt) > failover {
				c.Errorf("got %v after %v, want a result within %v", err, time.Since(frozenAt), failover)
			}
			c.Network.Heal()
		})
	}
}

func TestAQueryBehindALongOneIsAnsweredElsewhereAndRunsOnce(t *testing.T) {
	// docs/reference/limits.md gives the time until the handover, and docs/program/failover.md the two times after it.
	const handover, failover, backoff = 10 * time.Second, 5 * time.Second, 10 * time.Second
	withReporters(t, false, func(c *fixtures.Cluster, reports *atomic.Int32) {
		through := c.NewClient()
		expect.Success(c, expect.ErrOf(through.Apply(c.Ctx, nil)))
		long := fixtures.InBackground(func() error { return expect.ErrOf(through.Query(c.Ctx, []byte("1m"), client.Linearizable)) })
		inTime := fixtures.WithTimeout(c, handover+failover+backoff+time.Second)
		expect.Success(c, expect.ErrOf(through.Query(inTime, []byte("1s"), client.Linearizable)))
		expect.Success(c, <-long)
		if time.Sleep(time.Second); reports.Load() != 2 {
			c.Errorf("got %d runs, want 2", reports.Load())
		}
	})
}

func TestAQueryBesideTheMachineDelaysNoWriteOfItsClient(t *testing.T) {
	withReporters(t, true, func(c *fixtures.Cluster, _ *atomic.Int32) {
		through := c.NewClient() // The query is its first request, and so searches for the leader.
		long := fixtures.InBackground(func() error { return expect.ErrOf(through.Query(c.Ctx, []byte("20s"), client.Linearizable)) })
		for ; len(long) == 0; time.Sleep(time.Second) {
			expect.Success(c, expect.ErrOf(through.Apply(fixtures.WithTimeout(c, 200*time.Millisecond), nil)))
		}
		expect.Success(c, <-long)
	})
}

func TestAQueryBesideTheMachineEndsWhenItsCallerGivesUp(t *testing.T) {
	withReporters(t, true, func(c *fixtures.Cluster, _ *atomic.Int32) {
		_, _ = c.NewClient().Query(fixtures.WithTimeout(c, 5*time.Second), []byte("1h"), client.Linearizable)
		time.Sleep(time.Second)
		for id, s := range c.Services {
			if got := fixtures.RequestsOf(s).RunningQueries(); got != 0 {
				c.Errorf("server %d runs %d queries, want none", id, got)
			}
		}
	})
}

func TestAQueryOverHTTPOutlastsTheGatewaysTimeLimit(t *testing.T) {
	withReporters(t, true, func(c *fixtures.Cluster, _ *atomic.Int32) {
		answer, err := c.HTTP(nil).Post("http://"+memhosts.Address(1)+"/v1/query", "", strings.NewReader("20s"))
		expect.Success(c, err)
		if _ = answer.Body.Close(); answer.StatusCode != http.StatusOK {
			c.Errorf("got %s, want 200", answer.Status)
		}
	})
}

func TestAHangingLeaderHandsOverToAServerThatWorks(t *testing.T) {
	for hangs, want := range map[raft.ID]raft.ID{2: 3, 3: 2} {
		fixtures.WithLeader1(t, 3, func(c *fixtures.Cluster) {
			for _, id := range []raft.ID{hangs, 1} {
				go c.Services[id].Server().Read(c.Ctx, raft.Stale, func() { time.Sleep(20 * time.Second) })
				time.Sleep(time.Second)
			}
			if time.Sleep(11 * time.Second); c.Leader() != want {
				c.Errorf("got leader %d, want %d", c.Leader(), want)
			}
		})
	}
}

func TestAJoinerGivesNoStaleAnswerFromAnEmptyMachine(t *testing.T) {
	withReporters(t, false, func(c *fixtures.Cluster, _ *atomic.Int32) {
		c.Start(4)
		self := raft.Identity{Cluster: memcluster.ID, Self: raft.Member{ID: 4, Incarnation: 1}}
		expect.Success(c, c.Services[4].Server().Join(c.Ctx, &self))
		_, err := fixtures.RequestsOf(c.Services[4]).Query(c.Ctx, &api.QueryRequest{Freshness: api.Freshness_STALE})
		expect.Outcome(c, err, protocol.NoLeader, "has not received the state")
	})
}
