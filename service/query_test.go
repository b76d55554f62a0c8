package service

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
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/typed"
)

// docs/reference/limits.md lets one call of the machine take 10 s. These two take 6 s each.
func TestTwoCallsWithinTheBoundKeepTheLeader(t *testing.T) {
	WithCluster(t, 3, sleepy, func(c *VirtualCluster) {
		defer expectSameTerm(c)()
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

func withReporters(t *testing.T, beside bool, test func(c *VirtualCluster, reports *atomic.Int32)) {
	t.Helper()
	var reports atomic.Int32
	WithCluster(t, 3, shortLogAnd(func(c *Config) {
		r := &reporter{reports: &reports}
		if c.Machine = statemachine.Adapt(r); beside {
			c.Query = r.report
		}
	}), func(c *VirtualCluster) { test(c, &reports) })
}

func TestALongQueryRunsAtOneServerUntilItEnds(t *testing.T) {
	for _, freshness := range []client.Freshness{client.Linearizable, client.Stale(0)} {
		withReporters(t, false, func(c *VirtualCluster, reports *atomic.Int32) {
			if _, err := c.NewClient().Query(c.Ctx, []byte("90s"), freshness); err != nil || reports.Load() != 1 {
				c.Errorf("got %d runs and %v, want one", reports.Load(), err)
			}
		})
	}
}

func TestAQueryBehindALongOneIsAnsweredElsewhereAndRunsOnce(t *testing.T) {
	withReporters(t, false, func(c *VirtualCluster, reports *atomic.Int32) {
		through := c.NewClient()
		mustSucceed(c, errOf(through.Apply(c.Ctx, nil)))
		long := inBackground(func() error { return errOf(through.Query(c.Ctx, []byte("1m"), client.Linearizable)) })
		mustSucceed(c, errOf(through.Query(withTimeout(c, 15*time.Second), []byte("1s"), client.Linearizable)))
		mustSucceed(c, <-long)
		if time.Sleep(time.Second); reports.Load() != 2 {
			c.Errorf("got %d runs, want 2", reports.Load())
		}
	})
}

func TestAQueryBesideTheMachineDelaysNoWriteOfItsClient(t *testing.T) {
	withReporters(t, true, func(c *VirtualCluster, _ *atomic.Int32) {
		through := c.NewClient() // The query is its first request, and so searches for the leader.
		long := inBackground(func() error { return errOf(through.Query(c.Ctx, []byte("20s"), client.Linearizable)) })
		for ; len(long) == 0; time.Sleep(time.Second) {
			mustSucceed(c, errOf(through.Apply(withTimeout(c, 200*time.Millisecond), nil)))
		}
		mustSucceed(c, <-long)
	})
}

func TestAQueryBesideTheMachineEndsWhenItsCallerGivesUp(t *testing.T) {
	withReporters(t, true, func(c *VirtualCluster, _ *atomic.Int32) {
		_, _ = c.NewClient().Query(withTimeout(c, 5*time.Second), []byte("1h"), client.Linearizable)
		time.Sleep(time.Second)
		for id, s := range c.Services {
			if got := len(s.cluster.host.beside.running); got != 0 {
				c.Errorf("server %d runs %d queries, want none", id, got)
			}
		}
	})
}

func TestAQueryOverHTTPOutlastsTheGatewaysTimeLimit(t *testing.T) {
	withReporters(t, true, func(c *VirtualCluster, _ *atomic.Int32) {
		answer, err := c.HTTP(nil).Post("http://"+memhosts.Address(1)+"/v1/query", "", strings.NewReader("20s"))
		mustSucceed(c, err)
		if _ = answer.Body.Close(); answer.StatusCode != http.StatusOK {
			c.Errorf("got %s, want 200", answer.Status)
		}
	})
}

func TestAHangingLeaderHandsOverToAServerThatWorks(t *testing.T) {
	for hangs, want := range map[raft.ID]raft.ID{2: 3, 3: 2} {
		withLeader1(t, 3, func(c *VirtualCluster) {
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
	withReporters(t, false, func(c *VirtualCluster, _ *atomic.Int32) {
		c.Start(4)
		self := raft.Identity{Cluster: memcluster.ID, Self: raft.Member{ID: 4, Incarnation: 1}}
		mustSucceed(c, c.Services[4].Server().Join(c.Ctx, &self))
		_, err := c.Services[4].cluster.host.Query(c.Ctx, &api.QueryRequest{Freshness: api.Freshness_STALE})
		expectOutcome(c, err, protocol.NoLeader, "has not received the state")
	})
}
