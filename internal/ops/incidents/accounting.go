package incidents

import (
	"cmp"
	"slices"
)

// A fault accounts for an outage while its server leads, or while the faults together leave no majority. After that,
// the healthy servers need only an election. If the outage goes on, it has a cause that nobody has recorded:
//
//	server 1 of 3  leads------|stopped------------------------
//	outage                    |-------------------------------
//	accounted for             |--election--|    unknown

const (
	// electionTimeouts allow for three rounds of an election, each after the longest random wait.
	electionTimeouts = 6
	// assumedTimeout is the election timeout to assume if the summaries lack it. Few clusters have a longer timeout.
	assumedTimeout = 2 * second
)

// blameOnlyWhatAccounts makes sure that an incident's faults account for its whole outage. If they don't, it adds the
// briefer faults nearby. If those don't suffice either, it blames no fault.
func (h *History) blameOnlyWhatAccounts(i *Incident, near []*fault) {
	if len(i.faults) == 0 || h.accountFor(i.faults, i.window) {
		return
	}
	all := slices.DeleteFunc(slices.Clone(near), func(f *fault) bool { return !f.overlaps(i.window.grown(2 * blur)) })
	if h.accountFor(all, i.window) {
		i.faults = all
		return
	}
	i.faults, i.insufficient = nil, i.faults
	for _, f := range i.insufficient {
		i.remarks = append(i.remarks, f.evidence+".")
	}
	i.remarks = append(i.remarks, "That does not account for so long an outage, since a majority should have served. "+
		"'driftless cluster status' shows whether its servers reach each other.")
}

// accountFor reports whether some faults can have caused all outages within a window.
func (h *History) accountFor(faults []*fault, window span) bool {
	blocked := h.timesWithoutMajority(faults, window)
	for _, f := range faults {
		blocked = append(blocked, f.server.takenForLeader(f.grown(2*blur))...)
	}
	recovery := electionTimeouts*h.electionTimeoutAt(window) + lull
	return len(h.outages.within(window).minus(blocked.extended(lull, recovery))) == 0
}

// takenForLeader returns when a server has led within a window, even if it could commit nothing.
func (s *server) takenForLeader(window span) spans {
	return join(0, s.leads.within(window), s.follows[s.id].within(window))
}

// timesWithoutMajority returns the times at which so many of the given faults coincided that the healthy voters were no
// majority.
func (h *History) timesWithoutMajority(faults []*fault, window span) (times spans) {
	var edges []int64
	for _, f := range faults {
		edges = append(edges, f.from, f.to)
	}
	slices.Sort(edges)
	for n := 1; n < len(edges); n++ {
		part := span{edges[n-1], edges[n]}
		present := slices.DeleteFunc(slices.Clone(faults), func(f *fault) bool { return !f.overlaps(part) })
		if h.leavesNoMajority(serversOf(present), window) {
			times = append(times, part)
		}
	}
	return times
}

// electionTimeoutAt returns the longest election timeout that a server had around a window.
func (h *History) electionTimeoutAt(window span) (longest int64) {
	for _, s := range h.servers {
		for _, p := range s.during(window.grown(lull)) {
			longest = max(longest, cmp.Or(p.ElectionTimeout, assumedTimeout))
		}
	}
	return longest
}
