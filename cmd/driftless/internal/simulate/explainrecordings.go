package simulate

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/internal/viewer"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim"
)

// explainFiles explains the recordings named on the command line.
func (e *explanation) explainFiles() error {
	e.report.Replay = "driftless replay " + strings.Join(e.command.Files, " ")
	first := e.command.Files[0]
	whole, err := filepath.Abs(first) // to get a name for a directory such as .
	if err != nil {
		return err
	}
	e.name = strings.TrimSuffix(filepath.Base(whole), filepath.Ext(whole))
	unpacked, err := os.MkdirTemp("", "driftless")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(unpacked) }() // a leftover is harmless
	given, err := RecordingsGiven(e.command.Files, unpacked)
	switch {
	case err != nil:
		return err
	case given.several:
		return e.explainDirectories(given)
	}
	file, err := os.Open(first)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	in := bufio.NewReader(file)
	switch format, err := trace.Recognize(in); {
	case err != nil:
		return err
	case format == trace.JournalFormat:
		return e.explainJournals(given.journals)
	case format == trace.TapeFormat:
		return e.explainTape(in)
	}
	return e.explainTrace(file)
}

// explainTape reads a tape, and adds its replay to the report.
func (e *explanation) explainTape(in io.Reader) error {
	t, err := trace.ReadTape(in)
	if err != nil {
		return err
	}
	if t.Core != raft.Fingerprint {
		e.report.Missing = append(e.report.Missing, "the tape's original result with core "+t.Core+", which recorded it; this report uses core "+raft.Fingerprint)
	}
	replayed, err := sim.Replay(t, sim.ReplayOptions{})
	if err != nil {
		return err
	}
	if replayed.Failure != nil || replayed.Hash == t.Hash {
		return e.report.Tape(context.Background(), t)
	}
	// This replay breaks no invariant, but that says nothing about the recorded run, which was another one.
	what := fmt.Sprintf("The replay differs from the recording: its hash is %016x, and was %016x.", replayed.Hash, t.Hash)
	if t.Rule != "" {
		what += fmt.Sprintf(" The recorded run broke %s: %s", t.Rule, t.What)
	}
	heading := sim.Heading(t, cli.Version())
	heading.Title, heading.Replay = "A replay that differs from the recording", e.report.Replay
	recording := e.report.Record("", heading)
	_, err = sim.Replay(t, sim.ReplayOptions{Tell: recording.Add})
	e.addDifference(recording, what)
	return err
}

// These describe the invariant that a replay equals its recording.
const (
	replayRule = "replay"
	replayWhy  = "The core, given again what it was given then, must do the same."
)

// addDifference ends a recording with the verdict that its replay differs.
func (e *explanation) addDifference(recording *viewer.Recording, what string) {
	e.report.Rule, e.report.What = replayRule, what
	recording.Add(&trace.Event{Kind: trace.Verdict, Rule: replayRule, Text: what, Why: replayWhy})
}

// explainTrace explains a trace.
func (e *explanation) explainTrace(in io.ReadSeeker) error {
	if _, err := in.Seek(0, io.SeekStart); err != nil {
		return err
	}
	h, err := trace.ReadLines(in, func(*trace.Event) bool { return false })
	if err != nil {
		return err
	}
	if _, err := in.Seek(0, io.SeekStart); err != nil {
		return err
	}
	recording := e.report.Record("", h)
	_, err = trace.ReadLines(in, func(event *trace.Event) bool {
		if event.Kind == trace.Verdict {
			e.report.Rule, e.report.What = event.Rule, event.Text
		}
		recording.Add(event)
		return true
	})
	return err
}

// explainJournals shows all steps of servers that have left no summaries.
func (e *explanation) explainJournals(files []string) error {
	recording := e.report.Record("", trace.Heading{
		Core: raft.Fingerprint, Tool: cli.Version(), Title: "What was recorded",
		Replay: e.report.Replay,
	})
	inputs, err := trace.Merge(files, recording.Add)
	e.replayed = inputs
	e.report.Missing = append(e.report.Missing, "incidents, which need the files summary-*")
	if _, differs := errors.AsType[*trace.DifferenceError](err); differs {
		e.addDifference(recording, err.Error())
		err = nil
	}
	recording.Add(&trace.Event{Kind: trace.Checked, Checks: []trace.Check{{Rule: replayRule, Count: inputs, Why: replayWhy}}})
	return err
}
