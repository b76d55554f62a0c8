package service

import (
	"context"
	"runtime/debug"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/errorinfo"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestTheStatusOfAnEmptyServerTellsItsSettingsAndWhoDialsIt(t *testing.T) {
	WithServices(t, 2, func(id raft.ID, config *Config) {
		if shortLog(id, config); id == 1 {
			config.Server.ClientAddress = "not\xffUTF-8"
			return
		}
		config.Server.Version, config.Server.Advertise, config.QuotaBytes = "v9.8.7", "advertised:1", 1234
		config.Warnings = func() []string { return []string{"a warning"} }
	}, func(c *VirtualCluster) {
		c.Start()
		empty := api.NewClusterClient(c.Dial(2))
		if s, err := empty.Status(c.Ctx, &api.StatusRequest{}); s.GetVersion() != "v9.8.7" || s.GetAddress() != "advertised:1" || s.GetQuotaBytes() != 1234 ||
			!s.GetJustStarted() || s.GetProgram() || !slices.Equal(s.GetWarnings(), []string{"a warning"}) {
			c.Errorf("%v, %v", s, err)
		}
		bootstrapAt(c, 1, 2, nil)
		time.Sleep(protocol.DialledByWindow)
		if s, err := empty.Status(c.Ctx, &api.StatusRequest{}); s.GetJustStarted() || !slices.Equal(s.GetDialledBy(), []string{"not?UTF-8"}) {
			c.Errorf("%v, %v", s, err)
		}
	})
}

func TestTheStatusOfAMemberDescribesItsStoreAndItsBuild(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		putKeys(c.T, c.Services[1], "a", "b", "a")
		build, _ := debug.ReadBuildInfo()
		if s, err := clusterServerOf(c, 1).Status(c.Ctx, nil); s.GetRevision() != 3 || s.GetItems() != 2 || s.GetStoredBytes() == 0 || s.GetRestoring() ||
			s.GetVersion() != build.Main.Version || s.GetAddress() != memhosts.PeerAddress(1) {
			c.Errorf("%v, %v", s, err)
		}
	})
}

func TestAServerRefusesABootstrapThatIsForAnotherProcess(t *testing.T) {
	WithServices(t, 2, shortLog, func(c *VirtualCluster) {
		c.Start()
		empty := clusterServerOf(c, 1)
		other, _ := clusterServerOf(c, 2).Status(c.Ctx, nil)
		request := &api.BootstrapRequest{Cluster: 7, Id: 1, Members: []*api.Member{{Id: 1, Incarnation: 1}}, Process: other.GetProcess()}
		expectOutcome(c, errOf(empty.Bootstrap(c.Ctx, request)), protocol.BadRequest, "has restarted")
		own, err := empty.Status(c.Ctx, nil)
		if err != nil || own.GetCluster() != 0 {
			c.Errorf("after the refusal: %v, %v", own, err)
		}
		request.Process = own.GetProcess()
		if _, err := empty.Bootstrap(c.Ctx, request); err != nil {
			c.Errorf("its own process: %v", err)
		}
	})
}

func TestAnEmptyServerRefusesWhatNeedsACluster(t *testing.T) {
	WithServices(t, 1, shortLog, func(c *VirtualCluster) {
		c.Start()
		empty := clusterServerOf(c, 1)
		expectOutcome(c, errOf(empty.Transfer(c.Ctx, &api.TransferRequest{})), protocol.NoCluster, "belongs to no cluster yet")
		expectOutcome(c, errOf(empty.Remove(c.Ctx, &api.RemoveRequest{})), protocol.NoCluster, "belongs to no cluster yet")
		expectOutcome(c, errOf(empty.Add(c.Ctx, absentLearner(2))), protocol.NoCluster, "")
		expectOutcome(c, errOf(empty.Snapshot(c.Ctx, nil)), protocol.NoCluster, "")
		expectOutcome(c, errOf(empty.FinalizeUpgrade(c.Ctx, nil)), protocol.NoCluster, "")
	})
}

func TestARequestEndsAtOnceWhenTheServerStopsHalfway(t *testing.T) {
	for _, request := range []func(context.Context, *clusterServer) error{
		func(ctx context.Context, s *clusterServer) error { return errOf(s.Status(ctx, nil)) },
		func(ctx context.Context, s *clusterServer) error { return errOf(s.Snapshot(ctx, nil)) },
		func(ctx context.Context, s *clusterServer) error {
			return errOf(s.Transfer(ctx, &api.TransferRequest{To: 2}))
		},
	} {
		withLeader1(t, 2, func(c *VirtualCluster) {
			for _, ctx := range []context.Context{stoppingAfter(c, 1), c.Ctx} {
				expectDuration(c, 0, func() { expectOutcome(c, request(ctx, clusterServerOf(c, 1)), protocol.Stopped, "") })
			}
		})
	}
}

func expectTransfer(c *VirtualCluster, at raft.ID, to, want uint32) {
	c.Helper()
	if got, err := clusterServerOf(c, at).Transfer(c.Ctx, &api.TransferRequest{To: to}); got.GetLeader() != want || c.Leader() != raft.ID(want) {
		c.Errorf("from server %d to %d: %v, %v, and server %d leads", at, to, got, err, c.Leader())
	}
}

func TestATransferReturnsOnceAnotherServerLeads(t *testing.T) {
	withLeader1(t, 2, func(c *VirtualCluster) {
		expectTransfer(c, 1, 1, 1)
		expectTransfer(c, 2, 1, 1)
		if _, details := errorinfo.Reason(errOf(clusterServerOf(c, 2).Transfer(c.Ctx, &api.TransferRequest{To: 2}))); details[protocol.LeaderAddress] != memhosts.Address(1) {
			c.Errorf("a follower refuses with %v", details)
		}
		c.Cut(1, 2)
		time.AfterFunc(110*time.Millisecond, c.Network.Heal)
		expectTransfer(c, 1, 0, 2)
		c.Cut(1, 2) // for so long that the leader steps down
		time.AfterFunc(1500*time.Millisecond, c.Network.Heal)
		expectTransfer(c, 2, 1, 1)
	})
}

func TestATransferWaitsForAnEarlierOneAndFailsIfALaterOneWins(t *testing.T) {
	withLeader1(t, 3, func(c *VirtualCluster) {
		c.Kill(3)
		mustSucceed(c, c.Services[1].Server().Transfer(c.Ctx, c.Status(1).Members[2].Member))
		expectTransfer(c, 1, 2, 2)
		time.Sleep(100 * time.Millisecond)
		overtaken := inBackground(func() error { return errOf(clusterServerOf(c, 2).Transfer(c.Ctx, &api.TransferRequest{To: 3})) })
		mustSucceed(c, c.Services[2].Server().Transfer(c.Ctx, raft.Member{}))
		mustSucceed(c, c.Services[2].Server().Transfer(c.Ctx, c.Status(2).Members[0].Member))
		expectDuration(c, pollInterval, func() { expectOutcome(c, <-overtaken, protocol.NotLeader, "server 1 leads") })
	})
}

// A slowSnapshotMachine is a custom machine whose snapshots take a second.
type slowSnapshotMachine struct{ statemachine.Machine }

func (m slowSnapshotMachine) Freeze() statemachine.State {
	return slowState{statemachine.Freeze(m.Machine)}
}

type slowState struct{ statemachine.State }

func (s slowState) Save(into []byte) int {
	time.Sleep(time.Second)
	return s.State.Save(into)
}

func TestASnapshotHoldsWhatWasAppliedBeforeItsRequest(t *testing.T) {
	WithCluster(t, 1, shortLogAnd(func(config *Config) { config.Machine = slowSnapshotMachine{kv.New(1)} }), func(c *VirtualCluster) {
		mustSucceed(c, c.Services[1].Server().Compact(c.Ctx))
		synctest.Wait()
		mustSucceed(c, errOf(clusterServerOf(c, 1).host.OpenSession(c.Ctx, nil)))
		for range 2 { // during an earlier snapshot, and when there is nothing new
			got, err := clusterServerOf(c, 1).Snapshot(withTimeout(c, 5*time.Second), nil)
			if s := c.Status(1); got.GetIndex() != uint64(s.Applied) || s.Snapshot != s.Applied {
				c.Errorf("%v, %v, with the status %+v", got, err, s)
			}
		}
	})
}

func TestFinalizingAnUpgradeWaitsBrieflyForAMemberThatIsStarted(t *testing.T) {
	WithServices(t, 3, shortLog, func(c *VirtualCluster) {
		start := func(id raft.ID) {
			c.Start(id)
			bootstrapAt(c, id, 3, nil)
		}
		start(1)
		start(2)
		leader := clusterServerOf(c, c.Leader())
		expectDuration(c, 1500*time.Millisecond, func() {
			expectOutcome(c, errOf(leader.FinalizeUpgrade(c.Ctx, nil)), protocol.NotUpgraded, "server 3 does not answer")
		})
		start(3)
		if got, err := leader.FinalizeUpgrade(c.Ctx, nil); got.GetRelease() != c.Status(1).NewestRelease {
			c.Errorf("%v, %v", got, err)
		}
	})
}

// A lateCancelledContext has ended. A caller notices that at once only the first time, and later after the server has answered.
type lateCancelledContext struct {
	context.Context
	asked  bool
	resume func() // the server
}

func (l *lateCancelledContext) Done() <-chan struct{} {
	if l.asked {
		l.resume()
		synctest.Wait()
	}
	l.asked = true
	return l.Context.Done()
}

func TestACancelledRequestForASnapshotIsNotAnsweredWithAnOldOne(t *testing.T) {
	WithCluster(t, 1, shortLog, func(c *VirtualCluster) {
		busy, resume := context.WithCancel(c.Ctx)
		defer resume()
		go func() { _ = c.Services[1].Server().Read(c.Ctx, raft.Stale, func() { <-busy.Done() }) }()
		synctest.Wait()
		ended, cancel := context.WithCancel(c.Ctx)
		cancel()
		if got, err := clusterServerOf(c, 1).Snapshot(&lateCancelledContext{Context: ended, resume: resume}, nil); err == nil {
			c.Errorf("got %v", got)
		}
	})
}

// A waitHookContext calls a function whenever a request begins to wait for something.
type waitHookContext struct {
	context.Context
	onWait func()
}

func (c waitHookContext) Done() <-chan struct{} {
	c.onWait()
	return c.Context.Done()
}

// stoppingAfter returns a context with which server 1 stops once it has answered a number of calls.
func stoppingAfter(c *VirtualCluster, calls int) context.Context {
	return waitHookContext{c.Ctx, func() {
		if calls--; calls == 0 {
			synctest.Wait()
			stopServer(c, 1)
		}
	}}
}

func TestPeersCountTheRecentRestartsOfAServer(t *testing.T) {
	WithCluster(t, 3, nil, func(c *VirtualCluster) {
		leader, follower := c.Leader(), c.Follower()
		for range 3 {
			time.Sleep(2 * time.Second)
			c.Restart(follower)
		}
		time.Sleep(2 * time.Second)
		c.Network.Reset(memhosts.Host(leader), memhosts.Host(follower)) // A new connection is no restart.
		time.Sleep(2 * time.Second)
		if got := c.Status(leader).Members[follower-1].Restarts; got != 3 {
			c.Errorf("got %d restarts, want 3", got)
		}
	})
}
