package incidents

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/wording"
)

// A Section says how much attention a group needs.
type Section string

// The sections, in their order.
const (
	Noticed   Section = "noticed"
	Unnoticed Section = "unnoticed"
	Denied    Section = "denied" // by access rules, which do their job
	Planned   Section = "planned"
)

// A Group is an incident with its repetitions.
type Group struct {
	Section Section `json:"section"`
	Repeats string  `json:"repeats,omitempty"` // how often and when, for people
	Entries []int   `json:"entries"`           // places in the page's incidents, the gravest first

	incidents []*Incident // the gravest first, also those that the page has no room for
}

func (i *Incident) section() Section {
	switch {
	case i.Planned:
		return Planned
	case i.Cause == NotAllowed:
		return Denied
	case i.Effect == NoEffect:
		return Unnoticed
	}
	return Noticed
}

// rank is lower for graver incidents. Refused requests may be those of one client, so they come after an outage, unless
// that was as brief as an election.
func (i *Incident) rank() int {
	stopsWrites := i.Effect == NoWrites || i.Effect == RefusedWrites
	// If refusals are sparse, writes may have succeeded between them.
	isSparse := i.Refused > 0 && int64(i.Refused)*5*second < i.window.length()
	switch {
	case i.section() == Denied:
		return 4
	case stopsWrites && !isSparse && i.window.length() >= lull:
		return 0
	case stopsWrites || i.Effect == RefusedRequests:
		return 1
	case i.Effect != NoEffect:
		return 2
	case !i.Planned:
		return 3
	}
	return 5
}

func gravestFirst(all []*Incident) []*Incident {
	return slices.SortedStableFunc(slices.Values(all), func(a, b *Incident) int {
		return cmp.Or(a.rank()-b.rank(), cmp.Compare(b.Seconds, a.Seconds))
	})
}

// likeness returns a key that is the same for an incident and its repetitions. An ongoing incident gets a different
// key, so that it is not hidden under an old incident.
func (i *Incident) likeness() string {
	switch {
	case i.Planned:
		return string(Planned)
	case len(i.faults) == 1 && i.faults[0].detail == CrashLoop: // Clients notice only the crashes of a leader.
		return fmt.Sprint(i.Faults)
	// Which servers a client asks is a matter of chance, so the key leaves them out.
	case reasonsOfRefusals[i.Cause] != nil:
		return fmt.Sprint(i.Cause, i.Ongoing)
	}
	return fmt.Sprint(i.Effect, i.Faults, i.Ongoing)
}

// fold returns the groups, the gravest first.
func fold(all []*Incident) []*Group {
	groups, byLikeness := []*Group{}, map[string]*Group{}
	for _, i := range gravestFirst(all) {
		g := byLikeness[i.likeness()]
		if g == nil {
			g = &Group{Section: i.section()}
			groups, byLikeness[i.likeness()] = append(groups, g), g
		}
		g.incidents = append(g.incidents, i)
	}
	for _, g := range groups {
		if count := len(g.incidents); count > 1 {
			first, last := slices.MinFunc(g.incidents, byStart), slices.MaxFunc(g.incidents, byStart)
			g.Repeats = fmt.Sprintf("%s from %s to %s",
				wording.Plural(uint64(count), "time"), first.Start.Format(startLayout), last.Start.Format(startLayout))
		}
	}
	return groups
}

func byStart(a, b *Incident) int { return a.Start.Compare(b.Start) }

// Gravest returns up to count of the most serious incidents, ordered by their start. Repetitions are chosen last, so
// that they can't crowd out another cause.
func Gravest(all []*Incident, count int) []*Incident {
	var chosen, repetitions []*Incident
	for _, g := range fold(all) {
		chosen, repetitions = append(chosen, g.incidents[0]), append(repetitions, g.incidents[1:]...)
	}
	chosen = append(chosen, gravestFirst(repetitions)...)[:min(count, len(all))]
	slices.SortStableFunc(chosen, byStart)
	return chosen
}
