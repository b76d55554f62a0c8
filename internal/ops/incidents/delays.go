package incidents

// A write that is too quick for a sign still counts as slow if it has waited for a slow server. Its client waits
// several times as long as the leader measures, since it may cross the same slow network, and may first open a session.
const (
	delayedFrom = 90
	signFrom    = 2 * blur
)

// incidentOf returns that of a fault during which no server has recorded trouble.
func (h *History) incidentOf(f *fault) *Incident {
	i := &Incident{window: f.span, Effect: NoEffect, faults: []*fault{f}}
	for _, slowest := range h.delaysBehind(f, f.span) {
		if slowest < signFrom { // A slower write has a sign, and an incident of its own.
			i.Effect, i.slowest = SlowWrites, max(i.slowest, slowest)
		}
	}
	return i
}

// delaysBeside returns the slow writes of a fault before and after the trouble that it has caused. A period records
// only its slowest write, which may belong to that trouble. Those beside it have left no sign, so they were quicker.
func (h *History) delaysBeside(f *fault, trouble spans) (all []*Incident) {
	for _, rest := range (spans{f.span}).minus(trouble.touching(f.span)).atLeast(second) {
		i := &Incident{window: rest, Effect: SlowWrites, faults: []*fault{f}}
		for _, slowest := range h.delaysBehind(f, rest) {
			i.slowest = max(i.slowest, min(slowest, signFrom))
		}
		if i.slowest > 0 {
			all = append(all, i)
		}
	}
	return all
}

// delaysBehind returns the slowest write of each period that may have had to wait for a fault within a window.
func (h *History) delaysBehind(f *fault, window span) (delays []int64) {
	if !f.isSlowness() {
		return nil
	}
	leaders := []*server{f.server}
	if h.isNeeded(f.server, window) {
		leaders = h.servers
	}
	for _, s := range leaders {
		for _, p := range s.during(window.grown(-blur)) {
			if p.Leader == s.id && p.Slowest >= delayedFrom {
				delays = append(delays, p.Slowest)
			}
		}
	}
	return delays
}

// isNeeded reports whether there was no healthy majority without a server.
func (h *History) isNeeded(slow *server, window span) bool {
	hit := []uint32{slow.id}
	for _, s := range h.servers {
		if s.faulty.fill(window) {
			hit = append(hit, s.id)
		}
	}
	return h.leavesNoMajority(hit, window)
}
