package incidents

import "slices"

// delayedFrom is the latency, in milliseconds, from which a write counts as slow if it has waited for a slow server. A
// client waits several times as long as the leader measures, since it may cross the same slow network, and may first
// open a session.
const delayedFrom = 90

// incidentOf returns the incident for a single fault. Its effect includes delays of writes that were too short for a
// server to record a sign.
func (h *History) incidentOf(f *fault) *Incident {
	i := &Incident{window: f.span, Effect: NoEffect, faults: []*fault{f}}
	if !f.isSlowness() {
		return i
	}
	for _, leader := range h.servers {
		for _, p := range leader.during(f.grown(-blur)) {
			if p.Slowest < delayedFrom || p.Slowest >= 2*blur { // A slower write has a sign, and an incident of its own.
				continue
			}
			both := span{max(f.from, p.span().from), min(f.to, p.span().to)}
			if leader == f.server || both.length() > 0 && h.isNeeded(f.server, both) {
				i.Effect, i.slowest = SlowWrites, max(i.slowest, p.Slowest)
			}
		}
	}
	return i
}

// isNeeded reports whether a server was a voter, and there was no healthy majority without it.
func (h *History) isNeeded(slow *server, window span) bool {
	hit := []uint32{slow.id}
	for _, s := range h.servers {
		if s.faulty.fill(window) {
			hit = append(hit, s.id)
		}
	}
	return slices.Contains(h.votersAt(window), slow.id) && h.leavesNoMajority(hit, window)
}
