package simulate

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/trace"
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
	return e.report.Tape(context.Background(), t)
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
	replayed := trace.Check{Rule: "replay", Count: inputs, Why: "The core, given again what it was given then, must do the same."}
	if _, differs := errors.AsType[*trace.DifferenceError](err); differs {
		e.report.Rule, e.report.What = replayed.Rule, err.Error()
		recording.Add(&trace.Event{Kind: trace.Verdict, Rule: e.report.Rule, Text: e.report.What, Why: replayed.Why})
		err = nil
	}
	recording.Add(&trace.Event{Kind: trace.Checked, Checks: []trace.Check{replayed}})
	return err
}
