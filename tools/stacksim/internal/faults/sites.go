package faults

import (
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/workload"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// sites holds the state of the faults that begin at injection points in the product's code.
type sites struct {
	// These count how many strikes at sites, long stalls, and strikes at milestones may still begin. setTraps replenishes the counts.
	strikes, longStalls, followUps int
	failures                       int // failures likewise limits the calls to failCaller.
	running                        sync.WaitGroup
	salt                           uint64 // salt seeds drawFor, and changes with each call to setTraps.
}

// drawFor returns a pseudo-random number below limit, for one decision about a site. The number does not depend on other sites, so
// most seeds keep their behaviour when the product gains or loses a branch.
func (s *sites) drawFor(site *probe.Site, decision, limit int) int {
	return int(rand.NewPCG(s.salt, uint64(site.ID)<<32+uint64(decision)).Uint64() % uint64(limit))
}

// setTraps chooses a new set of traps, which are sites that stall a goroutine on one of their next visits. A rarely visited site
// is as likely to be chosen as a busy site. If severe is set, a few more strikes, long stalls and calls to failCaller are allowed.
func (in *injector) setTraps(severe bool) {
	if severe {
		in.sites.strikes, in.sites.longStalls, in.sites.followUps, in.sites.failures = 1, 2, 2, 12
	}
	in.sites.salt = rand.Uint64()
	oneIn := in.Plan.Timing.TrapOneIn
	if oneIn == 0 {
		return
	}
	for _, site := range probe.Sites {
		for i := range site.Outcomes {
			o := &site.Outcomes[i]
			// Synchronization points are chosen five times as often as branches, because a stall is most likely to matter there.
			drawn := in.sites.drawFor(site, i, oneIn)
			if o.TrapAt = 0; drawn == 0 || !site.IsGuard && drawn < 5 {
				o.TrapAt = o.Visits + 1 + in.sites.drawFor(site, 2+i, 1+o.Visits-o.Before)
			}
			o.Before = o.Visits
		}
	}
}

// closeSites disables strikes, long stalls and failCaller, and waits for those that are under way. Traps still stall for up to 20 ms.
func (in *injector) closeSites() {
	in.sites.strikes, in.sites.longStalls, in.sites.followUps, in.sites.failures = 0, 0, 0, 0
	in.sites.running.Wait()
}

// atSite is called when a goroutine reaches a trap, and on the first few visits to any site. It may stall the goroutine or start a fault.
func (in *injector) atSite(m *world.Machine, site *probe.Site, o *probe.Outcome) {
	s, oneIn, trapped := &in.sites, in.Plan.Timing.StrikeOneIn, o.Visits == o.TrapAt
	who := "client"
	if m != nil {
		who = m.Name
	}
	switch {
	case s.strikes > 0 && oneIn > 0 && s.drawFor(site, 4+o.Visits, oneIn) == 0:
		s.strikes--
		in.Logf(who, "REACHES %s:%d", site.File, site.Line)
		lasts := in.strike(m, true)
		in.stall(seeded.OneOf(time.Microsecond, rand.N(lasts)))
	case s.failures > 0 && oneIn > 0 && facesCaller(m, site) && s.drawFor(site, 100+o.Visits, failureOneIn) == 0:
		s.failures--
		in.failCaller(site)
	case trapped && s.longStalls > 0 && rand.N(16) == 0:
		s.longStalls--
		duration := rand.N(seeded.OneOf(300*time.Millisecond, 2*time.Second))
		in.Logf(who, "STALLS at %s:%d for %v", site.File, site.Line, duration)
		in.clients.Burst()
		in.stall(duration)
	case trapped:
		duration := rand.N(min(20*time.Millisecond, 4*(in.Plan.Timing.Network+in.Plan.Timing.Sync)))
		in.Result.Events["short stalls at sites"]++
		in.Stalled += duration
		in.hold(duration)
	}
}

// failureOneIn makes calls to failCaller far more frequent than strikes, because they restart no server and so are cheap to simulate.
const failureOneIn = 16

// facesCaller reports whether a site is in a client's or an operator's process, or under service/. That code has
// to cope with requests that are cancelled or lose their connection.
func facesCaller(m *world.Machine, site *probe.Site) bool {
	return m == nil || strings.HasPrefix(site.File, "service/")
}

// failCaller cancels calls, or resets the connections of a client or the operator, while a goroutine waits at a site.
func (in *injector) failCaller(site *probe.Site) {
	host := seeded.OneOf("", "", "", workload.Hosts[0], workload.Hosts[1], operatorHost)
	if strings.HasPrefix(site.File, "internal/ops/") {
		host = operatorHost
	}
	in.AllowFailures(0)
	in.sites.running.Go(func() { // Use another goroutine, because the goroutine at the site may hold a needed lock.
		if host == "" {
			in.clients.CancelCalls()
			return
		}
		in.Logf("fault", "RESETS %s at %s:%d", host, site.File, site.Line)
		in.Result.Events["connections lost at sites"]++
		for _, m := range in.Machines {
			in.Network.Reset(host, m.Host)
		}
	})
	time.Sleep(seeded.OneOf(time.Microsecond, 3*in.Plan.Timing.Network)) // Sometimes wait until the other end has noticed.
}

func (in *injector) stall(duration time.Duration) {
	in.Result.Events["long stalls and faults at sites"]++
	in.AllowFailures(duration)
	in.sites.running.Add(1)
	defer in.sites.running.Done()
	in.hold(duration)
}

// hold makes the goroutine at a site sleep, and notes until when, because a busy loop of gRPC may be waiting for it.
func (in *injector) hold(duration time.Duration) {
	if end := time.Now().Add(duration); end.After(in.StallEnd) {
		in.StallEnd = end
	}
	time.Sleep(duration)
}

// strikes are the faults and checks that can begin at a site or a milestone. They take effect quickly, so that they hit that moment.
var strikes = []struct {
	kind   plan.Kind
	inject func(*fault)
}{
	{plan.Crash, func(f *fault) { f.during((*world.Machine).Kill) }},
	{plan.PowerCut, func(f *fault) { f.during((*world.Machine).PowerOff) }},
	{plan.PowerCut, func(f *fault) {
		f.servers[0].AwaitDiskWrites(1+f.random.IntN(4), 100*time.Millisecond)
		f.during((*world.Machine).PowerOff)
	}},
	{plan.Restart, (*fault).restart},
	{plan.Pause, (*fault).pause},
	{plan.CutLinks, (*fault).cutLinks},
	{plan.CutLinks, func(f *fault) { f.during(f.isolate) }},
	{plan.ResetLinks, (*fault).resetLinks},
	{plan.SlowDisk, (*fault).slowDisks},
	{plan.Transfer, (*fault).transfer},
	{plan.Transfer, (*fault).transfer},
	{plan.Recover, (*fault).rehearseRecovery},
	{plan.Recover, (*fault).rehearseRecovery},
	{plan.Snapshot, (*fault).snapshot},
}

// strike starts a random fault in the background, usually at m, and otherwise at the leader. Unless atOnce is
// set, it first calls holdRequests, so that the fault hits requests in flight.
func (in *injector) strike(m *world.Machine, atOnce bool) (lasts time.Duration) {
	chosen := seeded.OneOf(strikes...)
	f := in.newFault(plan.Fault{Kind: chosen.kind, Target: plan.Leader, Seed: rand.Uint64()})
	f.Duration = f.upTo(200*time.Millisecond, 2*time.Second)
	in.sites.running.Go(func() {
		if m == nil || f.oneIn(4) {
			f.resolveTarget()
		} else {
			f.servers, f.host, f.Target = []*world.Machine{m}, m.Host, plan.Previous
		}
		if !atOnce {
			f.holdRequests()
		}
		f.Logf("fault", "STRIKES %s with %s, for %v", f.servers[0].Name, f.Kind, f.Duration)
		f.clients.Burst()
		f.ActiveFaults++
		chosen.inject(f)
		f.ActiveFaults--
	})
	return f.Duration
}
