package seeded

import (
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// RareVisits is up to how many visits an outcome of a site counts as rare.
const RareVisits = 6

func current() *Process { return (*Process)(edited.process()) }

// Outside takes the calling goroutine out of its process for a while, so that nothing delays it.
func Outside() (back func()) {
	p := current()
	Leave()
	return p.Enter
}

// visit is [probe.Visit].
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

// observe is [probe.Observe].
func observe(look func(probe.Observer)) {
	if p := current(); p != nil && p.Observer != nil {
		Leave()
		look(p.Observer)
		p.Enter()
	}
}

// Guards returns all guards of the product, each with the outcomes that the run has had.
func Guards() map[string][]result.Guard {
	guards := map[string][]result.Guard{}
	for _, site := range probe.Sites {
		if site.IsGuard {
			guards[site.File] = append(guards[site.File],
				result.Guard{site.Line, site.Outcomes[0].Visits, site.Outcomes[1].Visits})
		}
	}
	return guards
}
