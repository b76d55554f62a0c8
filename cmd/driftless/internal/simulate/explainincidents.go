package simulate

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/ops/incidents"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/internal/units"
	"github.com/driftless-raft/driftless/internal/viewer"
	"github.com/driftless-raft/driftless/raft"
)

const (
	// excerptsMax and excerptSteps limit the number and length of excerpts, to keep a report under 5 MB.
	excerptsMax  = 10
	excerptSteps = 6000
	wholeSteps   = 10_000 // A recording of up to this many steps is shown in full.

	// margin is how far before --since the summaries are read, to allow for wrong clocks and for faults that began
	// earlier.
	margin = 24 * time.Hour
)

// A moment is a time as people type it.
type moment struct{ time.Time }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (m *moment) UnmarshalText(text []byte) (err error) {
	m.Time, err = parseMoment(string(text), time.Now())
	return err
}

func parseMoment(text string, now time.Time) (time.Time, error) {
	if days, err := strconv.ParseUint(strings.TrimSuffix(text, "d"), 10, 16); err == nil && strings.HasSuffix(text, "d") {
		return now.AddDate(0, 0, -int(days)), nil
	}
	if ago, err := units.ParseDuration(text); err == nil && ago >= 0 {
		return now.Add(-ago), nil
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		if at, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return at, nil
		}
		if at, err := time.ParseInLocation(layout, now.Format("2006-01-02 ")+text, now.Location()); err == nil {
			if at.After(now) {
				at = at.AddDate(0, 0, -1)
			}
			return at, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q must be a time such as 12h, 3d, 03:10 or '2026-12-28 03:10'", text)
}

// explainDirectories explains the recordings of servers.
func (e *explanation) explainDirectories(given *Recordings) error {
	all := recordersOf(given.sources(e.command.Since.Add(-margin)))
	if _, _, isRecorded := all.history.Period(); !isRecorded {
		return e.explainJournals(given.journals)
	}
	for _, name := range given.journals {
		file, err := os.Open(name)
		if errors.Is(err, fs.ErrNotExist) { // A running server has just removed it.
			continue
		} else if err != nil {
			return err
		}
		replayed, err := trace.ReplayJournal(file, nil)
		_, e.replayed = file.Close(), e.replayed+replayed.Inputs
		if err != nil {
			e.noteUnreplayed(fmt.Errorf("%s: %w", name, err))
		}
	}
	e.recorders = all
	if e.isShownWhole() { // The full recording also includes servers that have no summaries.
		whole := e.report.Record("", trace.Heading{Core: raft.Fingerprint, Tool: cli.Version(), Title: "What was recorded"})
		if _, err := given.excerpt().Merge(given.journals, whole.Add); err != nil {
			e.noteUnreplayed(err)
		}
	}
	e.explainIncidents()
	return nil
}

func (e *explanation) isShownWhole() bool { return e.replayed > 0 && e.replayed <= wholeSteps }

func (e *explanation) noteUnreplayed(err error) {
	if _, differs := errors.AsType[*trace.DifferenceError](err); differs {
		e.report.Rule, e.report.What = replayRule, cmp.Or(e.report.What, err.Error())
	}
	if note := "some steps: " + err.Error(); !slices.Contains(e.report.Missing, note) {
		e.report.Missing = append(e.report.Missing, note)
	}
}

// explainIncidents fills the report with the incidents, the first steps of the most serious incidents, and the last
// steps of the recording.
func (e *explanation) explainIncidents() {
	history, since, until := e.recorders.history, e.command.Since.Time, e.command.Until.Time
	// The list is in the JSON even if it is empty, since scripts iterate over it.
	e.incidents = append([]*incidents.Incident{}, history.Incidents(since, until)...)
	e.page = history.Page(e.incidents, since, until)
	if to := time.UnixMilli(e.page.Timeline.To); !e.isShownWhole() {
		e.addExcerpt("", "The last seconds", to.Add(-3*time.Second), to, excerptSteps)
	}
	gravest := incidents.Gravest(e.incidents, excerptsMax)
	for n, entry := range e.page.Incidents {
		role, title := fmt.Sprint("incident-", n), "From "+entry.Start.Format(time.TimeOnly)
		end := entry.Start.Add(time.Duration((min(entry.Seconds, 5) + 0.5) * float64(time.Second)))
		if slices.Contains(gravest, entry.Incident) && e.addExcerpt(role, title, entry.Start.Add(-200*time.Millisecond), end, excerptSteps) {
			entry.Recording = role
		}
	}
	e.page.Notes = append(e.page.Notes, e.report.Missing...)
	e.report.Missing = e.page.Notes
	e.report.SetIncidents(e.page)
}

func (e *explanation) addExcerpt(role, title string, from, to time.Time, steps uint64) (hasSteps bool) {
	var excerpt *viewer.Recording
	_, err := e.recorders.merge(from, to, steps, func(event *trace.Event) {
		if excerpt == nil {
			excerpt = e.report.Record(role, trace.Heading{Core: raft.Fingerprint, Tool: cli.Version(), Title: title})
		}
		excerpt.Add(event)
	})
	if err != nil {
		e.noteUnreplayed(err)
	}
	return excerpt != nil
}
