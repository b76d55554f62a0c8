package seeded

import (
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// RareVisits is the number of initial visits to each outcome of a site for which Process.AtSite is called.
const RareVisits = 6

func current() *Process { return (*Process)(runtimeHooks.process()) }

// LeaveTemporarily takes the calling goroutine out of its process, so that nothing delays it until it calls the returned function.
func LeaveTemporarily() (reenter func()) {
	p := current()
	Leave()
	return p.Enter
}

// visit implements [probe.Visit]. It counts the visit, calls the hooks of the current process, and detects spins.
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

// Coverage returns, by file, how often each instrumented condition has been false and true in this run.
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
