package incidents

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/wording"
)

// A Page is what internal/viewer/page/incidents.js shows.
type Page struct {
	Headline  string    `json:"headline"` // the gravest incident
	Summary   string    `json:"summary"`  // the totals, unless there is nothing to count
	Zone      string    `json:"zone"`     // at the end of the timeline
	Offset    int       `json:"offset"`   // of that from UTC, in seconds
	Notes     []string  `json:"notes"`
	Timeline  *Timeline `json:"timeline"`
	Incidents []*Entry  `json:"incidents"` // the oldest first
	Groups    []*Group  `json:"groups"`    // the gravest first
}

// An Entry is an incident on a page.
type Entry struct {
	*Incident
	Zone      string    `json:"zone"`   // of the times in its texts; the page's, unless the clocks have changed since
	Offset    int       `json:"offset"` // of that from UTC, in seconds
	Timeline  *Timeline `json:"timeline"`
	Recording string    `json:"recording,omitempty"` // the role of the one with its steps
}

const (
	entriesMax  = 50
	startLayout = "Mon 15:04:05"
)

// Page presents the incidents that were found between two times.
func (h *History) Page(found []*Incident, since, until time.Time) *Page {
	p := &Page{Timeline: h.Timeline(since, until), Notes: append([]string{}, h.Notes...), Incidents: []*Entry{}}
	p.Zone, p.Offset = time.UnixMilli(p.Timeline.To).Zone()
	shown := Gravest(found, entriesMax)
	for _, i := range shown {
		around := i.window.grown(max(3*second, i.window.length()/2))
		entry := &Entry{Incident: i, Timeline: h.Timeline(time.UnixMilli(around.from), time.UnixMilli(around.to))}
		entry.Zone, entry.Offset = i.Start.Zone()
		p.Incidents = append(p.Incidents, entry)
	}
	// A page that has left out the gravest incident of a group has none of it.
	p.Groups = slices.DeleteFunc(fold(found), func(g *Group) bool { return !slices.Contains(shown, g.incidents[0]) })
	for _, g := range p.Groups {
		for _, i := range g.incidents {
			if at := slices.Index(shown, i); at >= 0 {
				g.Entries = append(g.Entries, at)
			}
		}
	}
	if left := len(found) - len(shown); left > 0 {
		p.Notes = append(p.Notes, wording.Plural(left, "repeated or milder incident")+", which a shorter time would show")
	}
	h.sumUp(p, found, h.windowOf(since, until))
	return p
}

// sumUp writes the headline and the summary. The examined period opens its sentence, because after "affected clients"
// it would read as the length of the outage.
func (h *History) sumUp(p *Page, found []*Incident, window span) {
	const layout = "Mon 2 Jan 15:04:05"
	from, to := time.UnixMilli(p.Timeline.From), time.UnixMilli(p.Timeline.To)
	period := fmt.Sprintf("between %s and %s %s", from.In(time.FixedZone(p.Zone, p.Offset)).Format(layout), to.Format(layout), p.Zone)
	caveat := ""
	if ids := h.unrecordedVoters(window); len(ids) > 0 {
		caveat = fmt.Sprintf(", but the recordings of %s are missing or incomplete", namesOf(ids))
	}
	switch {
	case window.length() <= 0:
		p.Headline = "Nothing is recorded for that time."
	case len(p.Groups) == 0 || p.Groups[0].Section == Planned:
		p.Headline = "There was no incident " + period + "."
		if caveat != "" {
			p.Headline = "There was no incident in the available recordings " + period + caveat + "."
		}
	case p.Groups[0].Section != Noticed:
		p.Headline = capitalized(p.Groups[0].incidents[0].why) + "."
		p.Summary = "The servers recorded no outage " + period + caveat + "."
	default:
		noticed := slices.DeleteFunc(slices.Clone(found), func(i *Incident) bool { return i.section() != Noticed })
		p.Headline = capitalized(p.Groups[0].incidents[0].Text)
		count := wording.Plural(uint64(len(noticed)), "incident")
		p.Summary = fmt.Sprintf("%s, %s affected clients.", capitalized(period), count)
		if total := h.outages.within(window).length(); total > 0 && len(noticed) > 1 {
			p.Summary += fmt.Sprintf(" Writes stopped for %s in all.", lengthOf(total))
		}
	}
}

// unrecordedVoters returns the voters at the end of a window whose recordings miss it, or break off well before its
// end. Only a server itself records the requests that it fails, so nothing is known about those.
func (h *History) unrecordedVoters(window span) (ids []uint32) {
	voters := h.votersAt(span{window.to, window.to})
	for _, s := range h.servers {
		recorded := s.recorded.hull()
		isMissing := len(s.periods) == 0 || !recorded.overlaps(window)
		if isMissing || recorded.to < window.to-minute && s.periods[len(s.periods)-1].Ended == "" {
			if slices.Contains(voters, s.id) {
				ids = append(ids, s.id)
			}
		}
	}
	return ids
}

// WriteText writes the page for a terminal.
func (p *Page) WriteText(out io.Writer) {
	fmt.Fprintln(out, p.Headline)
	if p.Summary != "" {
		fmt.Fprintln(out, p.Summary)
	}
	for _, g := range p.Groups {
		fmt.Fprintln(out)
		if g.Section == Planned {
			g.writeRestarts(out)
		} else {
			g.writeGravest(out)
		}
	}
	fmt.Fprintln(out)
}

func (g *Group) writeGravest(out io.Writer) {
	i := g.incidents[0]
	fmt.Fprintf(out, "%s, %s\n", i.Start.Format(startLayout), i.Text)
	for _, line := range i.Evidence {
		fmt.Fprintf(out, "    %s\n", line)
	}
	if g.Repeats != "" {
		fmt.Fprintf(out, "    This was the worst of %s.\n", g.Repeats)
	}
	for _, line := range i.Advice {
		fmt.Fprintf(out, "    To do: %s\n", line)
	}
}

func (g *Group) writeRestarts(out io.Writer) {
	const linesMax = 10
	all := slices.SortedStableFunc(slices.Values(g.incidents), byStart)
	fmt.Fprintf(out, "%s did not stop writes:\n", wording.Plural(uint64(len(all)), "planned restart"))
	if earlier := len(all) - linesMax; earlier > 0 {
		fmt.Fprintf(out, "    %s, which --json lists.\n", wording.Plural(earlier, "earlier one"))
		all = all[earlier:]
	}
	for _, i := range all {
		fmt.Fprintf(out, "    %s: %s\n", i.Start.Format("Mon"), i.Evidence[0])
	}
}
