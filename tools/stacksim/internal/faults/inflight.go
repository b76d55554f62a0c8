package faults

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/workload"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// Most bugs need two things to coincide: a fault and a half-finished request, or a server's new state and the next fault.
// Independently chosen times would rarely coincide, so this file aligns requests and faults on purpose.

const (
	// followUpTime is how long the injector waits after the last fault for milestones that could start further strikes.
	followUpTime = 300 * time.Millisecond
	// lastMoment is how long before a fault's end requests are sent, so that they reach a server whose knowledge is outdated.
	lastMoment = 150 * time.Millisecond
)

// holdRequests is called before a fault, so that the fault hits requests in flight. It wakes the callers. For a fault
// of the class overlapAny, it may also send extra requests, and block one stage of their processing for a while.
func (f *fault) holdRequests() {
	f.clients.Burst()
	if m := f.servers[0]; f.overlap == overlapAny && !f.Plan.Diagnose {
		release, longer := f.blockOneStage(m), f.upTo(10*time.Millisecond, 100*time.Millisecond, 2*time.Second)
		f.clients.SendOnAllRoutes(m)
		f.AllowFailures(lastMoment + longer)
		defer f.sites.running.Go(func() {
			time.Sleep(longer)
			release()
		})
	}
	time.Sleep(rand.N(40 * time.Millisecond))
}

// blockOneStage randomly blocks a server's messages to its peers, their replies, its responses to clients, its disk, or nothing.
func (f *fault) blockOneStage(m *world.Machine) (release func()) {
	toPeers := fromOne(m.Host, hostsOf(without(f.Members(), m)))
	if f.oneIn(5) {
		return f.withholdAnswers(m)
	}
	links := plan.OneOf(f.random, nil, nil, toPeers, reversed(toPeers), reversed(toPeers))
	if links == nil && f.oneIn(2) {
		f.Logf(m.Name, "DISK HANGS")
		m.Disk.Hang()
		return m.Disk.Resume
	}
	return f.impair(links, memnet.Impairment{Cut: true})
}

// withholdAnswers blocks a server's responses to clients. On release, it may drop the responses and evict the clients' sessions.
func (f *fault) withholdAnswers(m *world.Machine) (release func()) {
	repair, areLost := f.impair(fromOne(m.Host, workload.Hosts), memnet.Impairment{Cut: true}), f.oneIn(2)
	return func() {
		if areLost {
			f.clients.EvictSessions(m)
			for _, host := range workload.Hosts {
				f.Network.Reset(m.Host, host)
			}
		}
		repair()
	}
}

// waitOut waits for the fault's duration. Near the end, it may send requests and have the other servers compact
// their logs. Afterwards, it may start rehearseRecovery in the background.
func (f *fault) waitOut() {
	f.AllowFailures(f.Duration)
	end := time.After(f.Duration)
	if f.Duration > 2*lastMoment && f.overlap != overlapNone && !f.Plan.Diagnose {
		time.Sleep(f.Duration - lastMoment)
		if f.clients.SendOnAllRoutes(f.servers[0]); f.oneIn(2) {
			for _, m := range without(f.Members(), f.servers[0]) {
				go m.Compact()
			}
		}
	}
	if <-end; f.AwaitsService && f.oneIn(4) {
		f.sites.running.Go(f.rehearseRecovery)
	}
}

// atMilestone is called when a server reaches a milestone. It may send requests or start a strike, to exercise the server's new state.
func (in *injector) atMilestone(m *world.Machine, reached plan.Milestone) {
	if notify := in.atNextMilestone; notify != nil && reached != plan.Applied {
		in.atNextMilestone = nil
		notify()
	}
	if reached == plan.Elected {
		in.clients.Burst()
	}
	if oneIn := in.Plan.Timing.FollowUpOneIn[reached]; in.sites.followUps > 0 && oneIn > 0 && rand.N(oneIn) == 0 {
		in.sites.followUps--
		in.Result.Events["faults at milestones"]++
		in.Logf(m.Name, "MILESTONE: it %s", reached)
		in.strike(m, rand.N(2) == 0)
	} else if slices.Contains([]plan.Milestone{plan.Started, plan.Loaded, plan.Elected}, reached) && in.Cluster != 0 {
		in.clients.SendOnAllRoutes(m)
	}
}
