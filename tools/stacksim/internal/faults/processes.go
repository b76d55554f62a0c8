package faults

import (
	"context"
	"maps"
	"math"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

func (f *fault) crash()    { f.bringDown((*world.Machine).Kill) }
func (f *fault) cutPower() { f.bringDown((*world.Machine).PowerOff) }

// bringDown ends servers abruptly, often between two disk writes. Sometimes the servers also lose power while they restart, which
// discards any unsynced data that a killed process had left in the page cache.
func (f *fault) bringDown(end func(*world.Machine) (release func())) {
	if f.oneIn(2) {
		f.servers[0].AwaitDiskWrites(1+f.random.IntN(12), time.Second)
	}
	f.during(end)
	if f.oneIn(3) {
		f.servers[0].AwaitDiskWrites(1+f.random.IntN(30), time.Second)
		doAll(f.servers, (*world.Machine).PowerOff)()
	}
}

// restart shuts servers down gracefully. Some servers get almost no time to do so, or lose power before they have finished.
func (f *fault) restart() {
	var all sync.WaitGroup
	for _, m := range f.servers {
		stop := m.Stop
		if !f.Plan.Diagnose && f.oneIn(2) {
			stop = m.StopWithShortDeadline
		}
		all.Go(func() {
			defer stop()()
			f.waitOut()
		})
	}
	if f.oneIn(4) && !f.Plan.Diagnose { // A diagnosis would see the power cut as a second fault.
		f.servers[0].AwaitDiskWrites(1+f.random.IntN(10), 100*time.Millisecond)
		f.servers[0].PowerOff()()
	}
	all.Wait()
}

// duringProcess is like during, but calls do with each server's process, and skips the servers that are down.
func (f *fault) duringProcess(do func(*world.Process) (undo func())) {
	f.during(func(m *world.Machine) func() {
		if m.Process == nil {
			return func() {}
		}
		return do(m.Process)
	})
}

// pause simulates SIGSTOP: the clock keeps running, and the kernel still acknowledges incoming packets.
func (f *fault) pause() {
	f.duringProcess(func(p *world.Process) func() {
		p.Pause(f.Duration)
		return func() {}
	})
}

// suspend is a pause during which the monotonic clock stands still, so that only the wall clock reveals the gap.
func (f *fault) suspend() {
	f.duringProcess(func(p *world.Process) func() {
		p.Pause(f.Duration + time.Microsecond)
		p.Clock.SetDrift(-999_999)
		p.Clock.StepTimeOfDay(f.Duration)
		return func() { p.Clock.SetDrift(0) }
	})
}

// driftClocks either makes the servers' clocks run up to 20% faster or slower, or steps their wall clocks.
func (f *fault) driftClocks() {
	if f.oneIn(3) {
		f.stepTimeOfDay()
		return
	}
	f.Model.ClockDriftUntil = max(f.Model.ClockDriftUntil, f.Now()+f.Duration)
	f.duringProcess(func(p *world.Process) func() {
		p.Clock.SetDrift(plan.OneOf(f.random, -200_000, -500, 500, 200_000))
		return func() { p.Clock.SetDrift(0) }
	})
}

// upgrade restarts servers with the new binary, one after the other. The operator may try to finalize the upgrade too early.
func (f *fault) upgrade() {
	for _, m := range f.servers {
		m.RunsOldBinary = false
		plan.OneOf(f.random, m.Stop, m.Kill)()()
		if time.Sleep(f.upTo(f.Duration) / 2); f.oneIn(3) {
			f.finalize()
		}
	}
	f.finalize()
}

// diverge changes one server's state machine without a log entry. That server must detect the divergence and
// stop, while the other servers must keep running.
func (f *fault) diverge() {
	m := f.servers[0]
	m.BadData = true
	m.Process.StateMachine.Diverge()
	f.awaitRefusal(m, server.ErrDiverged)
	f.expectRecoveryWarning(m, "had diverged")
	f.waitOut()
	f.replace(m)
}

// runForeignServer runs a server of another cluster at a member's addresses. No request may take effect in that cluster.
func (f *fault) runForeignServer() {
	f.awaitSecondOperators() // A second operator's command could mistake the new, empty server for a member.
	f.clients.AwaitService() // Until a client has been served once, it accepts any cluster as its own.

	m := f.servers[0]
	defer m.Kill()()
	f.ForeignServerUntil = math.MaxInt64
	defer func() { f.ForeignServerUntil = f.Now() }()
	stranger := m.NewForeignMachine()
	stranger.StartAsMember(m.ID)
	defer stranger.Decommission()
	creation := &api.BootstrapRequest{Cluster: ^f.Cluster, Id: m.ID, Members: []*api.Member{{Id: m.ID, Incarnation: 1}}}
	f.Await(result.Recovers, "the stranger's cluster", func() error {
		_, err := stranger.Metrics()
		if err == nil {
			_, err = stranger.Process.Service.Cluster().Bootstrap(context.Background(), creation)
		}
		return err
	})
	f.waitOut()
	now := world.Must(stranger.Process.Service.Cluster().Status(context.Background(), &api.StatusRequest{}))
	if p := stranger.Process.StateMachine; p.Machine != nil {
		now.Revision = p.Keys(true).Revision
	}
	f.Evaluate(result.OneCluster)
	if now.GetRevision() > 0 {
		f.Fail(result.OneCluster, "another cluster at %s has taken %d writes", m.Address(), now.GetRevision())
	}
}

func (f *fault) slowMachines() {
	delay := 50*time.Millisecond + f.upTo(time.Second)
	f.during(func(m *world.Machine) func() {
		if !f.Plan.Diagnose && f.oneIn(2) {
			m.SlowCalls = f.drawSlowCalls(delay)
			return func() { m.SlowCalls = nil }
		}
		m.ApplyDelay += delay
		return func() { m.ApplyDelay -= delay }
	})
}

// overload has hundreds of goroutines in the leader's process propose commands faster than the state machine
// applies them. The commands change no key.
func (f *fault) overload() {
	const usual = 3 * time.Millisecond
	callers := 200 + f.random.IntN(300)
	var all sync.WaitGroup
	for _, m := range f.Members() {
		crowd := func(ctx context.Context, term server.LeaderTerm) {
			f.alsoHit = append(f.alsoHit, m.Host)
			var each sync.WaitGroup
			for range callers {
				each.Go(func() {
					for seeded.Sleep(ctx, 50*time.Millisecond) {
						_, _ = term.Propose(ctx, []byte{0})
					}
				})
			}
			each.Wait()
		}
		all.Go(func() {
			m.ApplyDelay += usual
			m.RunInProcess(f.Duration, func(ctx context.Context, s *service.Service, _ *service.Config) { _ = s.Lead(ctx, crowd) })
			m.ApplyDelay -= usual
		})
	}
	f.AllowFailures(f.Duration)
	all.Wait()
}

// slowCalls picks up to three methods of the state machine, and makes the next call of each take several
// election timeouts. The term must not change.
func (f *fault) slowCalls() {
	f.inQuiet(func() {
		term, delay := f.highestTerm(), 1500*time.Millisecond+f.upTo(time.Second)
		slow := f.drawSlowCalls(delay)
		for _, m := range f.servers {
			m.SlowCalls = maps.Clone(slow)
		}
		f.AllowDelays(time.Duration(len(slow)+3) * delay)
		for range 2 {
			f.clients.AwaitService()
			f.clients.SendSlowQuery(context.Background(), plan.GoClient, 0)
			f.servers[0].Compact()
			time.Sleep(delay)
		}
		for _, m := range f.servers {
			m.SlowCalls = nil
		}
		time.Sleep(delay)
		f.Evaluate(result.SlowStable)
		if now := f.highestTerm(); now != term {
			f.Fail(result.SlowStable, "the term has risen from %d to %d, with the slow calls %v", term, now, slow)
		}
	})
}

// drawSlowCalls picks at most three methods to delay, so that their delays together stay below callTimeMax.
func (f *fault) drawSlowCalls(delay time.Duration) map[string]time.Duration {
	slow := map[string]time.Duration{}
	for range 3 {
		slow[plan.OneOf(f.random, world.Callbacks...)] = delay
	}
	return slow
}
