package incidents

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/internal/wording"
)

// An Effect is what clients have noticed.
type Effect string

// The effects.
const (
	NoWrites        Effect = "no-writes"
	RefusedWrites   Effect = "refused-writes"
	SlowWrites      Effect = "slow-writes"
	RefusedRequests Effect = "refused-requests"
	SlowReads       Effect = "slow-reads"
	NoEffect        Effect = "none"
)

// An Incident is a time in which clients were not served well, or a fault that the cluster has hidden from them.
type Incident struct {
	Start    time.Time `json:"start"`             // by the clocks of most servers
	Seconds  float64   `json:"seconds"`           // how long it lasted
	Ongoing  bool      `json:"ongoing,omitempty"` // it lasted until the recordings end
	Effect   Effect    `json:"effect"`            // no-writes, refused-writes, refused-requests, slow-writes, slow-reads or none
	Cause    Cause     `json:"cause"`             // of the fault that set it off: see cmd/driftless/JSON.md
	Servers  []uint32  `json:"servers"`           // that had any of its faults
	Faults   []Fault   `json:"faults"`            // all that it took
	Text     string    `json:"text"`              // the effect and the faults, for people
	Evidence []string  `json:"evidence"`          // what the servers have recorded
	Advice   []string  `json:"advice"`            // what to do
	Refused  uint64    `json:"refused,omitempty"` // requests or connections, where they are counted
	Planned  bool      `json:"planned,omitempty"` // a server was stopped and came back, and writes went on

	window       span
	faults       []*fault
	insufficient []*fault // insufficient holds faults that coincided with an outage, but can't account for it.
	remarks      []string // evidence beside that of the faults
	why          string   // the faults, as a clause
	slowest      int64    // slowest is the highest latency among the writes that left no sign.
}

// A Fault is one of the faults behind an incident.
type Fault struct {
	Cause   Cause    `json:"cause"`            // as that of an incident
	Detail  Cause    `json:"detail,omitempty"` // a more exact cause
	Servers []uint32 `json:"servers"`          // that had it
	Peers   []uint32 `json:"peers,omitempty"`  // if set, the links between these and the servers had it, and either end may be at fault
}

func (h *History) windowOf(since, until time.Time) span {
	window := span{max(h.whole.from, since.UnixMilli()), h.whole.to}
	if !until.IsZero() {
		window.to = min(window.to, until.UnixMilli())
	}
	return window
}

// Incidents returns the incidents between two times, the oldest first. A zero time sets no limit.
func (h *History) Incidents(since, until time.Time) []*Incident {
	all := []*Incident{}
	outages := join(lull, h.outages)
	milder := join(lull, h.slow, h.refused).minus(outages.extended(second, second))
	milder = slices.DeleteFunc(milder, func(rest span) bool { return rest.length() < 2*blur && len(h.refused.touching(rest)) == 0 })
	var near []*fault
	later := h.faults
	for _, window := range join(0, outages, milder) {
		for ; len(later) > 0 && later[0].from < window.to+second; later = later[1:] {
			near = append(near, later[0])
		}
		near = slices.DeleteFunc(near, func(f *fault) bool { return f.to < window.from-second })
		all = appendOrExtend(all, h.explain(window, h.effectOnWrites(window), near))
	}
	all = append(all, h.hiddenFaults(all)...)
	all = slices.Concat(all, h.slowReadsBeside(join(0, outages, milder)), h.refusals(), h.failedForwarding())
	all = append(all, h.failedAnswersBeside(all)...)
	wanted := h.windowOf(since, until)
	all = slices.DeleteFunc(all, func(i *Incident) bool { return !i.window.overlaps(wanted) })
	slices.SortStableFunc(all, func(a, b *Incident) int { return cmp.Compare(a.window.from, b.window.from) })
	for _, i := range all {
		h.describe(i)
	}
	return all
}

// appendOrExtend appends an incident, or extends the last incident if the new one continues it. That keeps one slow
// disk from producing an incident for each write.
func appendOrExtend(all []*Incident, next *Incident) []*Incident {
	if len(all) == 0 {
		return append(all, next)
	}
	last := all[len(all)-1]
	alike := func(a, b *fault) bool { return a.cause == b.cause && a.server == b.server && !a.isDown }
	if next.Effect == NoWrites || last.Effect != next.Effect || next.window.from-last.window.to > 10*second ||
		!slices.EqualFunc(last.faults, next.faults, alike) {
		return append(all, next)
	}
	last.window.to = next.window.to
	return all
}

func (h *History) effectOnWrites(window span) Effect {
	switch {
	case len(h.outages.touching(window)) > 0:
		return NoWrites
	case h.refused.fill(window) || len(h.slow.touching(window)) == 0:
		return RefusedWrites
	}
	return SlowWrites
}

// slowReadsBeside returns incidents for the slow reads outside the times of trouble with writes, as when no client
// writes.
func (h *History) slowReadsBeside(trouble spans) (all []*Incident) {
	for _, window := range join(lull, h.slowReads).minus(trouble.extended(second, second)).atLeast(2 * blur) {
		all = appendOrExtend(all, h.explain(window, SlowReads, h.faults))
	}
	return all
}

// explain finds the faults behind a time of trouble.
func (h *History) explain(window span, effect Effect, near []*fault) *Incident {
	i := &Incident{window: window, Effect: effect}
	onset := span{window.from - 2*blur, window.from + 2*blur}
	var all, ofLeader []*fault
	for _, f := range near {
		if !(spans{f.span}).fill(window) && (i.Effect != NoWrites || !f.overlaps(onset) || !f.isDown && f.length() < 2*blur) {
			continue
		}
		all = append(all, f)
		if len(f.server.leads.touching(span{window.from - 2*blur, window.to - blur})) > 0 {
			ofLeader = append(ofLeader, f)
		}
	}
	i.faults = ofLeader
	if h.leavesNoMajority(serversOf(all), window) {
		i.faults = all
	}
	if effect == NoWrites {
		h.blameOnlyWhatAccounts(i, near)
		if len(i.faults) == 0 {
			i.remarks = append(h.silencesDuring(window), i.remarks...)
		}
	} else if len(i.faults) == 0 {
		i.faults = h.overloadDuring(window)
	}
	// Extend the incident to the whole fault, because the first and the last writes behind a slow leader may be just
	// too fast to leave a sign.
	for _, f := range ofLeader {
		if effect != SlowWrites || !f.isSlowness() {
			continue
		}
		hasDelayedOthers := h.incidentOf(f).Effect == SlowWrites
		if (hasDelayedOthers || f.from > window.from-lull) && len(h.outages.touching(span{f.from, window.to})) == 0 {
			i.window.from = min(i.window.from, f.from)
		}
		if f.to < window.to+lull {
			i.window.to = max(i.window.to, f.to)
		}
	}
	return i
}

// leavesNoMajority reports whether too few voters remain for a majority if some servers are hit by faults.
func (h *History) leavesNoMajority(hit []uint32, window span) bool {
	voters := h.votersAt(window)
	healthy := slices.DeleteFunc(slices.Clone(voters), func(id uint32) bool { return slices.Contains(hit, id) })
	return 2*len(healthy) <= len(voters)
}

func (h *History) votersAt(window span) (voters []uint32) {
	for _, s := range h.servers {
		during := s.during(window.grown(lull))
		if at := slices.IndexFunc(during, func(p period) bool { return p.Voters != nil }); at >= 0 && len(during[at].Voters) > len(voters) {
			voters = during[at].Voters
		}
	}
	return voters
}

// unseenDuring returns the voters that are not known to have run throughout a window.
func (h *History) unseenDuring(window span) []uint32 {
	return slices.DeleteFunc(slices.Clone(h.votersAt(window)), func(id uint32) bool {
		s := h.server(id)
		return spans{window}.minus(s.recorded.touching(window)).length() < blur && len(s.absent.touching(window)) == 0
	})
}

// isSeenByMinority reports whether most voters' recordings are missing for the time around a window.
func (h *History) isSeenByMinority(window span) bool {
	witnesses := 0
	for _, s := range h.servers {
		if s.recorded.hull().overlaps(window.grown(minute)) {
			witnesses++
		}
	}
	return 2*witnesses < len(h.votersAt(window))
}

// overloadDuring returns a fault for each server that was overloaded during a window. Overload is the explanation of
// last resort, because writes also pile up behind every other fault. So it takes the recordings of a majority to rule those out.
func (h *History) overloadDuring(window span) (found []*fault) {
	for _, s := range h.servers {
		if s.own(recording.Overload).fill(window) && !h.leavesNoMajority(h.unseenDuring(window), window) {
			evidence := fmt.Sprintf("Up to %s waited at server %d, while no disk, link or state machine held them up",
				wording.Plural(s.worst(signKey{recording.Overload, 0}, window), "write"), s.id)
			found = append(found, &fault{cause: Overload, server: s, span: window, evidence: evidence})
		}
	}
	return found
}

// hiddenFaults returns incidents for the faults that have explained no trouble, unless they were brief. It also
// includes faults that delayed writes but have only explained trouble of another kind, as when a slow link begins with
// a brief outage.
func (h *History) hiddenFaults(trouble []*Incident) (hidden []*Incident) {
	type place struct {
		cause  Cause
		server *server
	}
	told, toldAsSlow := map[place]spans{}, map[place]spans{}
	for _, i := range trouble {
		for _, f := range slices.Concat(i.faults, i.insufficient) {
			at, window := place{f.cause, f.server}, i.window.grown(2*blur)
			told[at] = append(told[at], window)
			if i.Effect == SlowWrites {
				toldAsSlow[at] = append(toldAsSlow[at], window)
			}
		}
	}
	for _, f := range h.faults {
		if f.length() >= second || f.isDown && (f.cause != Unknown || f.server.recorded.hull().overlaps(f.span)) {
			i, listed := h.incidentOf(f), told
			if i.Effect == SlowWrites {
				listed = toldAsSlow
			}
			if len(listed[place{f.cause, f.server}].touching(f.span)) == 0 {
				hidden = append(hidden, i)
			}
		}
	}
	return hidden
}

func serversOf(faults []*fault) []uint32 {
	ids := []uint32{}
	for _, f := range faults {
		ids = append(ids, f.server.id)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// trigger returns the cause of the fault that began nearest to the incident.
func (i *Incident) trigger() Cause {
	if len(i.faults) == 0 {
		return Unknown
	}
	return slices.MinFunc(i.faults, func(a, b *fault) int {
		return cmp.Or(cmp.Compare(distance(a.from, i.window.from)/second, distance(b.from, i.window.from)/second), cmp.Compare(b.length(), a.length()))
	}).cause
}
