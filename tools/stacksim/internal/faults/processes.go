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

// bringDown ends servers, often between two writes to a disk. Some lose their power once more while they start, which
// also takes what a killed process had left in the cache.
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

// restart stops servers in good order. Some get no time for that, or are killed before they are done.
func (f *fault) restart() {
	var all sync.WaitGroup
	for _, m := range f.servers {
		stop := m.Stop
		if !f.Plan.Diagnose && f.oneIn(2) {
			stop = m.StopInHaste
		}
		all.Go(func() {
			defer stop()()
			f.last()
		})
	}
	if f.oneIn(4) && !f.Plan.Diagnose { // That would be two faults.
		f.servers[0].AwaitDiskWrites(1+f.random.IntN(10), 100*time.Millisecond)
		f.servers[0].PowerOff()()
	}
	all.Wait()
}

// duringProcess is during for the servers that run.
func (f *fault) duringProcess(do func(*world.Process) (undo func())) {
	f.during(func(m *world.Machine) func() {
		if m.Process == nil {
			return func() {}
		}
		return do(m.Process)
	})
}

// pause is SIGSTOP: the clock goes on, and the system still acknowledges what arrives.
func (f *fault) pause() {
	f.duringProcess(func(p *world.Process) func() {
		p.Pause(f.Lasts)
		return func() {}
	})
}

// suspend is a pause during which the monotonic clock stands still, so that only the time of day shows it.
func (f *fault) suspend() {
	f.duringProcess(func(p *world.Process) func() {
		p.Pause(f.Lasts + time.Microsecond)
		p.Clock.SetDrift(-999_999)
		p.Clock.StepTimeOfDay(f.Lasts)
		return func() { p.Clock.SetDrift(0) }
	})
}

// driftClocks slews clocks by nearly as much as leases allow for, or sets them.
func (f *fault) driftClocks() {
	if f.oneIn(3) {
		f.stepTimeOfDay()
		return
	}
	f.Model.SlewedUntil = max(f.Model.SlewedUntil, f.Now()+f.Lasts)
	f.duringProcess(func(p *world.Process) func() {
		p.Clock.SetDrift(plan.OneOf(f.random, -200_000, -500, 500, 200_000))
		return func() { p.Clock.SetDrift(0) }
	})
}

// upgrade gives servers the new program, one after the other. The operator tries to make that final at any time.
func (f *fault) upgrade() {
	for _, m := range f.servers {
		m.Held = false
		plan.OneOf(f.random, m.Stop, m.Kill)()()
		if time.Sleep(f.upTo(f.Lasts) / 2); f.oneIn(3) {
			f.finalize()
		}
	}
	f.finalize()
}

// diverge changes the state of one server's machine behind the log's back. That server must stop, and no other.
func (f *fault) diverge() {
	m := f.servers[0]
	m.BadData = true
	m.Process.Program.Diverge()
	f.awaitRefusal(m, server.ErrDiverged)
	f.expectDoubt(m, "had diverged")
	f.last()
	f.replace(m)
}

// lendAddress has a server of another cluster run at a member's addresses. No request may take effect there.
func (f *fault) lendAddress() {
	f.awaitTwins()           // They may name an empty server at that address.
	f.clients.AwaitService() // until a client has been served, it takes any cluster for its own

	m := f.servers[0]
	defer m.Kill()()
	f.StrangerUntil = math.MaxInt64
	defer func() { f.StrangerUntil = f.Now() }()
	stranger := m.Stranger()
	stranger.Employ(m.ID)
	defer stranger.Retire()
	creation := &api.BootstrapRequest{Cluster: ^f.Cluster, Id: m.ID, Members: []*api.Member{{Id: m.ID, Incarnation: 1}}}
	f.Await(result.Recovers, "the stranger's cluster", func() error {
		_, err := stranger.Metrics()
		if err == nil {
			_, err = stranger.Process.Service.Cluster().Bootstrap(context.Background(), creation)
		}
		return err
	})
	f.last()
	now := world.Must(stranger.Process.Service.Cluster().Status(context.Background(), &api.StatusRequest{}))
	if p := stranger.Process.Program; p.Machine != nil {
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

// overload has more callers in the leader's program than machines of a usual speed can serve. Their commands change nothing.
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
			m.RunInProcess(f.Lasts, func(ctx context.Context, s *service.Service, _ *service.Config) { _ = s.Lead(ctx, crowd) })
			m.ApplyDelay -= usual
		})
	}
	f.Disturb(f.Lasts)
	all.Wait()
}

// slowCalls has one call each of some of a custom machine's methods take several election timeouts. The leader must stay.
func (f *fault) slowCalls() {
	f.inQuiet(func() {
		term, delay := f.highestTerm(), 1500*time.Millisecond+f.upTo(time.Second)
		slow := f.drawSlowCalls(delay)
		for _, m := range f.servers {
			m.SlowCalls = maps.Clone(slow)
		}
		f.Unsettle(time.Duration(len(slow)+3) * delay)
		for range 2 {
			f.clients.AwaitService()
			f.clients.Ask(context.Background(), plan.GoClient, 0)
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

// drawSlowCalls chooses so few methods that they stay within the limit of one call together.
func (f *fault) drawSlowCalls(delay time.Duration) map[string]time.Duration {
	slow := map[string]time.Duration{}
	for range 3 {
		slow[plan.OneOf(f.random, world.Callbacks...)] = delay
	}
	return slow
}
