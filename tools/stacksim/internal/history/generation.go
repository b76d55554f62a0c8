package history

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/driftless-raft/driftless/linearizability"
)

// A generation is the records of one cluster, arranged for the checks.
type generation struct {
	number    int
	origin    Inheritance
	inherited map[string]string
	answered  []*Operation
	unknown   []*Operation          // writes that it may have applied
	writeOf   map[string]*Operation // by value, of all generations
	watches   []*Watch

	sightings  []sighting            // in their order; one without a key tells only that the revision exists
	records    []sighting            // those whose revision is higher than all before
	byRevision map[uint64]sighting   // the first of each change
	byValue    map[string]sighting   // the first
	byKey      map[string][]sighting // the first of each change, by revision
}

func (h *History) generation(number int) *generation {
	g := &generation{number: number, origin: h.inherited[number]}
	g.inherited, g.writeOf = map[string]string{}, map[string]*Operation{}
	for _, item := range g.origin.Items {
		g.inherited[item.Key] = item.Value
	}
	for _, o := range h.operations {
		if o.Input.Value != "" {
			g.writeOf[o.Input.Value] = o
		}
		switch {
		case o.outcome == Answered && o.returned.generation == number:
			g.answered = append(g.answered, o)
			for _, c := range o.reveals() {
				g.sightings = append(g.sightings, sighting{c, o.returned, o.Caller})
			}
		case o.outcome == Unknown && o.writes() && o.invoked.generation <= number && number <= o.returned.generation:
			g.unknown = append(g.unknown, o)
		}
	}
	for _, w := range h.watches {
		if w.read.returned.generation == number {
			g.watches, g.sightings = append(g.watches, w), append(g.sightings, w.events...)
		}
	}
	for _, s := range h.applied {
		if s.generation == number {
			g.sightings = append(g.sightings, s)
		}
	}
	g.index()
	return g
}

// reveals returns the changes of which an answer tells.
func (o *Operation) reveals() []Change {
	switch revision := o.Output.Revision; {
	case o.Page != nil:
		return append(slices.Clone(o.Page.Items), Change{Revision: o.Page.Revision})
	case o.Output.Failed:
		return []Change{{Revision: revision}}
	case o.writes():
		return []Change{{revision, o.Key, o.Input.Value, o.Input.Kind == linearizability.Delete}}
	default:
		return []Change{{Revision: revision, Key: o.Key, Value: o.Output.Value}}
	}
}

func (g *generation) index() {
	slices.SortStableFunc(g.sightings, func(a, b sighting) int { return cmp.Compare(a.order, b.order) })
	g.records = []sighting{{Change: Change{Revision: g.restored()}, by: "the operator"}}
	g.byRevision, g.byValue, g.byKey = map[uint64]sighting{}, map[string]sighting{}, map[string][]sighting{}
	for _, s := range g.sightings {
		if s.Revision > g.highest().Revision {
			g.records = append(g.records, s)
		}
		if _, known := g.byRevision[s.Revision]; known || s.Key == "" {
			continue
		}
		g.byRevision[s.Revision], g.byKey[s.Key] = s, append(g.byKey[s.Key], s)
		if _, known := g.byValue[s.Value]; !known && !s.Deleted {
			g.byValue[s.Value] = s
		}
	}
	for _, changes := range g.byKey {
		slices.SortFunc(changes, func(a, b sighting) int { return cmp.Compare(a.Revision, b.Revision) })
	}
}

// restored returns the revision at which the cluster first serves.
func (g *generation) restored() uint64 { return g.origin.first + g.origin.Revision }

func (g *generation) highest() sighting { return g.records[len(g.records)-1] }

// floor returns the highest revision that was known some time before an operation began.
func (g *generation) floor(o *Operation, before time.Duration) sighting {
	later := g.records[1:]
	return g.records[sort.Search(len(later), func(i int) bool {
		return later[i].order > o.invoked.order || later[i].at > o.invoked.at-before
	})]
}

// latest returns the last known change of a key up to a revision, or one of revision 0.
func (g *generation) latest(key string, revision uint64) sighting {
	changes := g.byKey[key]
	if count := sort.Search(len(changes), func(i int) bool { return changes[i].Revision > revision }); count > 0 {
		return changes[count-1]
	}
	return sighting{}
}

// unseen returns how many changes by clients after one revision, up to another, were never seen.
func (g *generation) unseen(after, upTo uint64) (count int) {
	for revision := max(after, g.restored()) + 1; revision <= upTo; revision++ {
		if _, known := g.byRevision[revision]; !known {
			count++
		}
	}
	return count
}

// unacknowledgedDeletions returns how many more deletions of a key were seen than acknowledged.
func (g *generation) unacknowledgedDeletions(key string) (count int) {
	for _, s := range g.byKey[key] {
		if s.Deleted {
			count++
		}
	}
	for _, o := range g.answered {
		if o.Key == key && o.Input.Kind == linearizability.Delete && !o.Output.Failed {
			count--
		}
	}
	return count
}
