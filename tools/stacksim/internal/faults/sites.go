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

// sites is the state of the faults that begin at places in the product's code.
type sites struct {
	// These are how many may still begin before the next planned fault.
	strikes, longStalls, followUps int
	failures                       int // of callers and of the operator, likewise
	running                        sync.WaitGroup
	salt                           uint64 // new with each choice of traps
}

// lot returns a number below a limit, for one decision about a site. It does not depend on the other sites, so most seeds
// keep their run when the product gains or loses a guard.
func (s *sites) lot(site *probe.Site, decision, limit int) int {
	return int(rand.NewPCG(s.salt, uint64(site.ID)<<32+uint64(decision)).Uint64() % uint64(limit))
}

// setTraps chooses sites anew, at each of which one of the next visits is held up. A site that is rarely visited is as
// likely to be chosen as any other.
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
			// Where goroutines meet, a stall is most likely to matter.
			lot := in.sites.lot(site, i, oneIn)
			if o.TrapAt = 0; lot == 0 || !site.IsGuard && lot < 5 {
				o.TrapAt = o.Visits + 1 + in.sites.lot(site, 2+i, 1+o.Visits-o.Before)
			}
			o.Before = o.Visits
		}
	}
}

// closeSites leaves only stalls that are too short to matter to any timeout.
func (in *injector) closeSites() {
	in.sites.strikes, in.sites.longStalls, in.sites.followUps, in.sites.failures = 0, 0, 0, 0
	in.sites.running.Wait()
}

// atSite is called by a goroutine at a trap, or at an outcome that has been rare so far.
func (in *injector) atSite(m *world.Machine, site *probe.Site, o *probe.Outcome) {
	s, oneIn, trapped := &in.sites, in.Plan.Timing.StrikeOneIn, o.Visits == o.TrapAt
	who := "client"
	if m != nil {
		who = m.Name
	}
	switch {
	case s.strikes > 0 && oneIn > 0 && s.lot(site, 4+o.Visits, oneIn) == 0:
		s.strikes--
		in.Logf(who, "REACHES %s:%d", site.File, site.Line)
		lasts := in.strike(m, true)
		in.stall(seeded.OneOf(time.Microsecond, rand.N(lasts)))
	case s.failures > 0 && oneIn > 0 && facesCaller(m, site) && s.lot(site, 100+o.Visits, failureOneIn) == 0:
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
		time.Sleep(duration)
	}
}

// failureOneIn is far below the chance of a strike, because the failure of a caller restarts no server and so costs little.
const failureOneIn = 16

// facesCaller reports whether a site's code goes on with a request that its other end may abandon.
func facesCaller(m *world.Machine, site *probe.Site) bool {
	return m == nil || strings.HasPrefix(site.File, "service/")
}

// failCaller has callers give up, or a client or the operator lose its connections, while a goroutine is at a site.
func (in *injector) failCaller(site *probe.Site) {
	host := seeded.OneOf("", "", "", workload.Hosts[0], workload.Hosts[1], operatorHost)
	if strings.HasPrefix(site.File, "internal/ops/") {
		host = operatorHost
	}
	in.Disturb(0)
	in.sites.running.Go(func() { // The goroutine at the site may hold a lock that this needs.
		if host == "" {
			in.clients.GiveUp()
			return
		}
		in.Logf("fault", "RESETS %s at %s:%d", host, site.File, site.Line)
		in.Result.Events["connections lost at sites"]++
		for _, m := range in.Machines {
			in.Network.Reset(host, m.Host)
		}
	})
	time.Sleep(seeded.OneOf(time.Microsecond, 3*in.Plan.Timing.Network)) // The news may reach the other end first.
}

func (in *injector) stall(duration time.Duration) {
	in.Result.Events["long stalls and faults at sites"]++
	in.Disturb(duration)
	if end := time.Now().Add(duration); end.After(in.StallEnd) {
		in.StallEnd = end
	}
	in.sites.running.Add(1)
	defer in.sites.running.Done()
	time.Sleep(duration)
}

// strikes are the faults that can begin at a site or a milestone. They take effect at once.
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

// strike begins a fault at a server, or else at the leader: at once, or when requests have piled up.
func (in *injector) strike(m *world.Machine, atOnce bool) (lasts time.Duration) {
	chosen := seeded.OneOf(strikes...)
	f := in.newFault(plan.Fault{Kind: chosen.kind, Target: plan.Leader, Details: rand.Uint64()})
	f.Lasts = f.upTo(200*time.Millisecond, 2*time.Second)
	in.sites.running.Go(func() {
		if m == nil || f.oneIn(4) {
			f.resolveTarget()
		} else {
			f.servers, f.host, f.Target = []*world.Machine{m}, m.Host, plan.Previous
		}
		if !atOnce {
			f.pileUp()
		}
		f.Logf("fault", "STRIKES %s with %s, for %v", f.servers[0].Name, f.Kind, f.Lasts)
		f.clients.Burst()
		f.Troubles++
		chosen.inject(f)
		f.Troubles--
	})
	return f.Lasts
}
