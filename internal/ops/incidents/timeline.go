package incidents

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/internal/wording"
)

// A Timeline is a stretch of the history, as viewer/page/timeline.js draws it. Times are in Unix milliseconds.
type Timeline struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// These have a value for each of equal parts of the time.
	Writes  []float32 `json:"writes"` // a second
	Slowest []int64   `json:"slowest"`
	Lanes   []Lane    `json:"lanes"`
}

// A Lane says when a server was in which states.
type Lane struct {
	Server uint32                `json:"server"`
	States map[string][][2]int64 `json:"states"`
}

const timelineParts = 240

// Timeline returns that between two times, as for [History.Incidents].
func (h *History) Timeline(since, until time.Time) *Timeline {
	window := h.windowOf(since, until)
	window.to = max(window.to, window.from+timelineParts)
	t := &Timeline{
		From: window.from, To: window.to, Lanes: []Lane{},
		Writes: make([]float32, timelineParts), Slowest: make([]int64, timelineParts),
	}
	for _, s := range h.servers {
		t.addWrites(s, h.outages)
		states := map[string]spans{"runs": s.recorded, "leaderless": s.follows[0], "leads": s.leads}
		for _, f := range h.faults {
			if f.server == s && f.overlaps(window) {
				states[string(f.cause)] = append(states[string(f.cause)], f.span)
			}
		}
		for cause := range phrases {
			states[string(cause)] = join(0, states[string(cause)])
		}
		lane := Lane{Server: s.id, States: map[string][][2]int64{}}
		for name, set := range states {
			for _, one := range join(window.length()/(4*timelineParts), set.within(window)) {
				lane.States[name] = append(lane.States[name], [2]int64{one.from, one.to})
			}
		}
		t.Lanes = append(t.Lanes, lane)
	}
	return t
}

// addWrites spreads the writes of each period over the time in which there could be any.
func (t *Timeline) addWrites(s *server, outages spans) {
	window := span{t.From, t.To}
	for _, p := range s.during(window) {
		busy := spans{p.span()}.minus(outages.touching(p.span()))
		for i := max(0, (p.span().from-t.From)*timelineParts/window.length()); i < timelineParts && p.Writes > 0; i++ {
			part := span{t.From + i*window.length()/timelineParts, t.From + (i+1)*window.length()/timelineParts}
			if part.from > p.span().to {
				break
			}
			if share := busy.within(part).length(); share > 0 {
				t.Writes[i] += float32(p.Writes) * float32(share) / float32(busy.length()) * second / float32(part.length())
				t.Slowest[i] = max(t.Slowest[i], p.Slowest)
			}
		}
	}
}

// A Journal is a file of steps that summaries name.
type Journal struct {
	Run    uint32
	Number uint64
	Zero   time.Time // of its clock
}

// Journals returns those with the steps between two times, in the order of each server.
func (h *History) Journals(from, to time.Time) (all []Journal) {
	for _, s := range h.servers {
		for _, p := range s.during(span{from.UnixMilli(), to.UnixMilli()}) {
			for offset := range min(p.Journals[1]-p.Journals[0], recording.FilesMax) + 1 {
				one := Journal{p.Run, p.Journals[0] + offset, time.UnixMilli(p.zero)}
				if last := len(all) - 1; last < 0 || all[last].Run != one.Run || all[last].Number != one.Number {
					all = append(all, one)
				}
			}
		}
	}
	return all
}

// A Page is what viewer/page/incidents.js shows.
type Page struct {
	Headline  string    `json:"headline"`
	Zone      string    `json:"zone"`   // of the times in texts
	Offset    int       `json:"offset"` // of that from UTC, in seconds
	Notes     []string  `json:"notes"`
	Timeline  *Timeline `json:"timeline"`
	Incidents []*Entry  `json:"incidents"` // the oldest first
}

// An Entry is an incident on a page.
type Entry struct {
	*Incident
	Timeline  *Timeline `json:"timeline"`
	Recording string    `json:"recording,omitempty"` // the role of the one with its steps
}

const entriesMax = 50

// Gravest returns some incidents, in their order. It prefers those that clients have noticed, and then the longest.
func Gravest(all []*Incident, count int) []*Incident {
	rank := func(i *Incident) int {
		return slices.Index([]Effect{NoWrites, RefusedWrites, SlowWrites, NoEffect}, i.Effect)
	}
	chosen := slices.SortedStableFunc(slices.Values(all), func(a, b *Incident) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(b.Seconds, a.Seconds))
	})[:min(count, len(all))]
	slices.SortStableFunc(chosen, func(a, b *Incident) int { return a.Start.Compare(b.Start) })
	return chosen
}

// Page presents the incidents that were found between two times.
func (h *History) Page(found []*Incident, since, until time.Time) *Page {
	p := &Page{Timeline: h.Timeline(since, until), Notes: append([]string{}, h.Notes...), Incidents: []*Entry{}}
	p.Zone, p.Offset = time.UnixMilli(p.Timeline.To).Zone()
	const layout = "Mon 2 Jan 15:04:05"
	period := fmt.Sprintf("from %s to %s %s",
		time.UnixMilli(p.Timeline.From).Format(layout), time.UnixMilli(p.Timeline.To).Format(layout), p.Zone)
	switch {
	case h.windowOf(since, until).length() <= 0:
		p.Headline = "Nothing is recorded for that time."
	case len(found) == 0:
		p.Headline = "There was no incident " + period + "."
	default:
		p.Headline = wording.Plural(uint64(len(found)), "incident") + " " + period + "."
	}
	for _, i := range Gravest(found, entriesMax) {
		around := i.window.grown(max(3*second, i.window.length()/2))
		p.Incidents = append(p.Incidents, &Entry{Incident: i, Timeline: h.Timeline(time.UnixMilli(around.from), time.UnixMilli(around.to))})
	}
	if len(found) > entriesMax {
		p.Notes = append(p.Notes, fmt.Sprintf("the %d mildest incidents, which a shorter time would show", len(found)-entriesMax))
	}
	return p
}
