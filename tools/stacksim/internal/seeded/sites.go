package seeded

import (
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// RareVisits is how many of the first visits to each branch of a site are reported to Process.AtSite. Reporting the first visits
// lets the simulator inject faults into code that rarely runs.
const RareVisits = 6

func current() *Process { return (*Process)(runtimeHooks.process()) }

// LeaveTemporarily takes the calling goroutine out of its process, so that nothing delays it until it calls the returned function.
func LeaveTemporarily() (reenter func()) {
	p := current()
	Leave()
	return p.Enter
}

// visit implements [probe.Visit]. If the calling goroutine belongs to a process, visit counts the visit to the site, calls the
// process's hooks, and detects endless loops.
func (s *scheduler) visit(site *probe.Site, outcome int) {
	p := current()
	if p == nil {
		return
	}
	o := &site.Outcomes[outcome]
	if o.Visits++; p.AtSite != nil && (o.Visits <= RareVisits || o.Visits == o.TrapAt) {
		Leave()
		p.AtSite(site, o)
		p.Enter()
	}
	if p.AtEachSite != nil {
		Leave()
		p.AtEachSite()
		p.Enter()
	}
	if s.visits++; s.visits == spinVisits {
		Leave()
		s.Spinning()
	}
}

// observe implements [probe.Observe]. The goroutine leaves its process for the call, so that no delay interrupts the observer.
func observe(inspect func(probe.Observer)) {
	if p := current(); p != nil && p.Observer != nil {
		Leave()
		inspect(p.Observer)
		p.Enter()
	}
}

// Coverage returns, by file, how often each instrumented condition has been false and true in the goroutines of simulated processes.
func Coverage() map[string][]result.BranchCounts {
	guards := map[string][]result.BranchCounts{}
	for _, site := range probe.Sites {
		if site.IsGuard {
			guards[site.File] = append(guards[site.File],
				result.BranchCounts{site.Line, site.Outcomes[0].Visits, site.Outcomes[1].Visits})
		}
	}
	return guards
}
