package incidents

// A write that is too quick for a sign still counts as slow if it has waited for a slow server. Its client waits
// several times as long as the leader measures, since it may cross the same slow network, and may first open a session.
const delayedFrom = 90

// findDelays adds the times of such writes to the slow ones.
func (h *History) findDelays() {
	var delayed, waited spans
	faulty := map[*server]spans{}
	for _, f := range h.faults {
		faulty[f.server] = append(faulty[f.server], f.span)
	}
	for _, s := range h.servers {
		faulty[s] = join(0, faulty[s])
		for _, p := range s.periods {
			if p.Slowest >= delayedFrom {
				delayed = append(delayed, p.span())
			}
		}
	}
	for _, f := range h.faults {
		if f.isSlowness() && f.length() >= second {
			waited = append(waited, h.waitedFor(f, faulty)...)
		}
	}
	h.slow = join(0, h.slow, join(0, waited).within(join(0, delayed)...).atLeast(2*blur))
}

// waitedFor returns when writes needed a slow server: it led, or there was no majority without it.
func (h *History) waitedFor(slow *fault, faulty map[*server]spans) spans {
	waited := slow.server.leads.within(slow.span)
	for _, other := range h.servers {
		if other == slow.server {
			continue
		}
		for _, together := range faulty[other].within(slow.span) {
			var hit []uint32
			for _, s := range h.servers {
				if len(faulty[s].touching(together)) > 0 {
					hit = append(hit, s.id)
				}
			}
			if h.leavesNoMajority(hit, together) {
				waited = append(waited, together)
			}
		}
	}
	return waited
}

// slowestDuring returns the longest write in the periods around a window.
func (h *History) slowestDuring(window span) (slowest int64) {
	for _, s := range h.servers {
		for _, p := range s.during(window) {
			slowest = max(slowest, p.Slowest)
		}
	}
	return slowest
}
