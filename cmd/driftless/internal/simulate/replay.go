package simulate

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/internal/units"
	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim"
)

// ReplayCommand is `driftless replay`.
type ReplayCommand struct {
	Files   []string `arg:"" name:"file" placeholder:"FILE" help:"One tape, journal or trace file; or several servers' journals, data directories or admin port archives."`
	Until   string   `placeholder:"WHEN" help:"Stop at this time, such as 1.5s, or at this event number."`
	Trace   string   `placeholder:"FILE" help:"Write the replayed events to a trace file for viewing."`
	Journal string   `placeholder:"DIR" help:"When replaying a tape, write each server's journal to this directory."`
	AnyCore bool     `help:"Has no effect: recordings from any version of the Raft core are accepted."`
	JSON    bool     `help:"Print one JSON object instead of a summary."`
	Verbose bool     `short:"v" help:"Print a line for each event."`

	time  uint64
	event uint64
}

// Help returns the long description for `driftless replay --help`.
func (ReplayCommand) Help() string {
	return `A tape records a simulation, which the command reruns to compare its hash. A journal records one server's
inputs, which the command feeds to the Raft core again to compare the results. A trace file is only printed.

Journals or data directories from several servers are merged into one trace. They are also checked against
the specification, from the cluster's bootstrap up to the first gap. Recordings from other releases are accepted.

Exit codes: 0 the result matches and all invariants held, 1 an invariant was violated or the result
differs, 2 bad usage or an unreadable file, 3 the result could not be written.`
}

// Validate is called by kong.
func (c *ReplayCommand) Validate() error {
	if target, err := os.Stat(c.Trace); err == nil && target.Mode().IsRegular() {
		for _, name := range c.Files {
			if source, err := os.Stat(name); err == nil && os.SameFile(source, target) {
				return fmt.Errorf("--trace would overwrite the recording %s: name another file", name)
			}
		}
	}
	if c.Until == "" {
		return nil
	}
	if event, err := strconv.ParseUint(c.Until, 10, 64); err == nil && event > 0 {
		c.event = event
		return nil
	}
	length, err := units.ParseDuration(c.Until)
	if err != nil || length <= 0 {
		return fmt.Errorf("--until is %q, but must be a time such as 1.5s, or the number of an event", c.Until)
	}
	c.time = uint64(length)
	return nil
}

// A ReplayResult is the output of `replay`.
type ReplayResult struct {
	Format   string           `json:"format"`                      // tape, journal or trace
	Core     string           `json:"core"`                        // the fingerprint of the Raft core that made the recording
	Events   uint64           `json:"events"`                      // the number of replayed events or inputs
	Hash     string           `json:"hash,omitempty"`              // the hash of the replay, in hexadecimal
	Recorded string           `json:"recorded_hash,omitempty"`     // the hash that the recording ends with
	Equal    bool             `json:"equal"`                       // no difference was found; traces and halted tapes are not compared
	Halted   bool             `json:"halted,omitempty"`            // it was stopped before its end
	Rule     string           `json:"rule,omitempty"`              // the violated invariant
	What     string           `json:"what,omitempty"`              // how the failure showed
	Seconds  float64          `json:"simulated_seconds,omitempty"` // simulated or recorded time
	Servers  []replayedServer `json:"servers,omitempty"`           // the final state of the servers
	Files    []string         `json:"files,omitempty"`             // the files written

	Specified   *uint64 `json:"specified,omitempty"`   // of a cluster's journals: the number of inputs that the specification explains
	Unspecified string  `json:"unspecified,omitempty"` // why it could not follow them further

	withoutReads uint64 // of the specified events
	recordedRule string // the invariant that a tape violated when it was recorded, if any
}

// A replayedServer is a server's state at the end of a replay.
type replayedServer struct {
	Server raft.ID      `json:"server"`          // its id
	Up     bool         `json:"up"`              // it was running
	State  *trace.State `json:"state,omitempty"` // the state of its Raft core: see internal/trace/README.md
}

// Run replays a file.
func (c *ReplayCommand) Run(s cli.Streams) error {
	unpacked, err := os.MkdirTemp("", "driftless")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(unpacked) }() // a leftover is harmless
	given, err := RecordingsGiven(c.Files, unpacked)
	switch {
	case err != nil:
		return c.refuse(s, err)
	case given.several && c.Journal != "":
		return c.refuse(s, errOnlyTapes)
	case given.several:
		return c.merge(s, given)
	}
	file, err := os.Open(c.Files[0])
	if err != nil {
		return c.refuse(s, err)
	}
	defer func() { _ = file.Close() }() // it was only read
	in := bufio.NewReader(file)
	format, err := trace.Recognize(in)
	if err != nil {
		return c.refuse(s, err)
	}
	switch {
	case format != trace.TapeFormat && c.Journal != "":
		return c.refuse(s, errOnlyTapes)
	case format == trace.TraceFormat && c.Trace != "":
		return c.refuse(s, errors.New("the file is already a trace: omit --trace"))
	case format == trace.JournalFormat && (c.Trace != "" || c.time > 0):
		return c.merge(s, given) // only a merge has the times of events
	}
	out := bufio.NewWriter(s.Out)
	r := &ReplayResult{Format: string(format)}
	switch format {
	case trace.TapeFormat:
		err = c.replayTape(in, out, r)
	case trace.JournalFormat:
		err = c.replayJournal(in, out, r)
	case trace.TraceFormat:
		err = c.showTrace(in, out, r)
	}
	var unwritten *operator.OutputError
	switch {
	case errors.As(err, &unwritten):
		return unwritten
	case err != nil:
		return errors.Join(cli.Flush(out), c.refuse(s, err))
	}
	if err := cli.ShowAndFlush(out, c.JSON, r); err != nil {
		return err
	}
	if !r.Equal || r.Rule != "" {
		return cli.ExitError(cli.ExitFailed)
	}
	return nil
}

// errOnlyTapes is returned because only a tape runs servers again, which can then write journals.
var errOnlyTapes = errors.New("--journal is for tapes: leave it out")

// refuse prints why a file can't be replayed, and returns the exit code.
func (c *ReplayCommand) refuse(s cli.Streams, err error) error {
	fmt.Fprintf(s.Err, "driftless replay: %s: %v\n", strings.Join(c.Files, " "), err)
	return cli.ExitError(cli.ExitUsage)
}

// replayTape runs a tape again.
func (c *ReplayCommand) replayTape(in io.Reader, out io.Writer, r *ReplayResult) error {
	t, err := trace.ReadTape(in)
	if err != nil {
		return err
	}
	var outputs outputFiles
	defer outputs.abandon()
	p := sim.ReplayOptions{UntilTime: c.time, UntilEvent: c.event, Journal: c.journalWriters(&outputs), Tell: c.eventWriter(sim.Heading(t, cli.Version()), out, &outputs)}
	if outputs.err != nil {
		return operator.OutputFailed(outputs.err)
	}
	result, err := sim.Replay(t, p)
	if err != nil {
		return err
	}
	if err := outputs.close(); err != nil {
		return operator.OutputFailed(err)
	}
	r.Core, r.Events, r.Halted, r.Files = t.Core, result.Events, result.Halted, outputs.names
	r.Hash, r.Recorded = fmt.Sprintf("%016x", result.Hash), fmt.Sprintf("%016x", t.Hash)
	r.recordedRule = t.Rule
	r.Equal = result.Halted || result.Hash == t.Hash
	r.Seconds = float64(result.Simulated) / 1e9
	if f := result.Failure; f != nil {
		r.Rule, r.What, r.Seconds = f.Rule, f.What, float64(f.At)/1e9
	}
	for _, s := range result.Servers {
		o := replayedServer{Server: s.ID, Up: s.Up}
		if s.Up {
			o.State = &s.State
		}
		r.Servers = append(r.Servers, o)
	}
	return nil
}

// eventWriter returns the function that writes events for --trace and --verbose, or nil if neither needs them.
func (c *ReplayCommand) eventWriter(heading trace.Heading, out io.Writer, outputs *outputFiles) func(*trace.Event) {
	var lines *trace.Lines
	if c.Trace != "" {
		file := outputs.create(c.Trace)
		if file == nil {
			return nil
		}
		lines = trace.NewLines(file, heading)
		outputs.closers = append(outputs.closers, lines.Close)
	}
	verbose := c.Verbose && !c.JSON
	if lines == nil && !verbose {
		return nil
	}
	return func(e *trace.Event) {
		if lines != nil {
			lines.WriteEvent(e)
		}
		if verbose {
			fmt.Fprintln(cli.AsText(out), e)
		}
	}
}

// journalWriters gives each server a journal.
func (c *ReplayCommand) journalWriters(outputs *outputFiles) func(raft.ID) *trace.Journal {
	if c.Journal == "" {
		return nil
	}
	if err := os.MkdirAll(c.Journal, 0o755); err != nil {
		outputs.err = err
		return nil
	}
	return func(server raft.ID) *trace.Journal {
		file := outputs.create(filepath.Join(c.Journal, fmt.Sprintf("server-%d.journal", server)))
		if file == nil {
			return nil
		}
		j := trace.NewJournal(file, cli.Version())
		outputs.closers = append(outputs.closers, j.Close)
		return j
	}
}

// replayJournal replays a journal.
func (c *ReplayCommand) replayJournal(in io.Reader, out io.Writer, r *ReplayResult) error {
	p, err := trace.ReplayJournal(in, func(p *trace.Replayed, input *raft.Input, effects *raft.Effects) bool {
		if c.Verbose && !c.JSON {
			fmt.Fprintf(out, "%8d  %14.6f ms  %s\n", p.Inputs, float64(p.At)/1e6, describe(&p.Node, input, effects))
		}
		return c.event == 0 || p.Inputs < c.event
	})
	var difference *trace.DifferenceError
	switch {
	case errors.As(err, &difference):
		r.What = difference.Error()
	case err != nil:
		return err
	}
	r.Core, r.Events, r.Equal, r.Halted = p.Core, p.Inputs, difference == nil, c.event > 0 && p.Inputs == c.event
	state := trace.StateOf(&p.Node)
	r.Servers = []replayedServer{{Server: p.Node.Self().ID, Up: true, State: &state}}
	return nil
}

// describe formats a node's step on one line: its input and the resulting state.
func describe(n *raft.Node, in *raft.Input, out *raft.Effects) string {
	e, state := trace.StepOf(in, out, 0), trace.StateOf(n)
	e.State = &state
	return fmt.Sprintf("%s, %s", e.Description(), wording.Plural(out.Count, "message"))
}

// showTrace shows a trace.
func (c *ReplayCommand) showTrace(in io.Reader, out io.Writer, r *ReplayResult) error {
	h, err := trace.ReadLines(in, func(e *trace.Event) bool {
		if c.time > 0 && e.At > c.time || c.event > 0 && e.Step > c.event {
			r.Halted = true
			return false
		}
		r.Events = e.Step
		r.Seconds = float64(e.At) / 1e9
		if e.Kind == trace.Verdict {
			r.Rule, r.What = e.Rule, e.Text
		}
		if !c.JSON {
			fmt.Fprintln(cli.AsText(out), e)
		}
		return true
	})
	r.Core, r.Equal = h.Core, true
	return err
}

// WriteText writes the result for people.
func (r *ReplayResult) WriteText(out io.Writer) {
	verdict := "as recorded"
	switch {
	case r.Halted:
		verdict = "ended there"
	case r.Format == string(trace.TapeFormat) && !r.Equal:
		verdict = fmt.Sprintf("NOT as recorded: the hash is %s, and was %s. %s", r.Hash, r.Recorded, trace.ChangesSince(r.Core))
	case !r.Equal:
		verdict = "NOT as recorded: " + r.What
	}
	fmt.Fprintf(out, "%s of core %s, %s: %s\n", r.Format, r.Core, wording.Plural(r.Events, "event"), verdict)
	r.writeSpecification(out)
	for _, s := range r.Servers {
		if s.Up {
			fmt.Fprintf(out, "  server %d  %v\n", s.Server, s.State)
		} else {
			fmt.Fprintf(out, "  server %d  down\n", s.Server)
		}
	}
	// A violation has no time here, because the specification does not check recordings in the order of time.
	if r.Specified != nil && r.Rule != "" {
		fmt.Fprintf(out, "\nIt breaks %s:\n  %s\n", r.Rule, r.What)
	} else if r.Rule != "" {
		fmt.Fprintf(out, "\nIt breaks %s at %.6f s:\n  %s\n", r.Rule, r.Seconds, r.What)
	} else if r.recordedRule != "" && !r.Halted {
		fmt.Fprintf(out, "\nThe recorded run broke %s. In this replay, all invariants held.\n", r.recordedRule)
	}
	for _, name := range r.Files {
		fmt.Fprintf(out, "\nWritten: %s\n", name)
	}
}

// outputFiles are the files that a command writes, with the first error.
type outputFiles struct {
	files   []*os.File
	closers []func() error // closers are called before the files are closed.
	names   []string
	err     error
}

// create creates a file; nil if it can't.
func (k *outputFiles) create(name string) *os.File {
	file, err := os.Create(name)
	if err != nil {
		if k.err == nil {
			k.err = err
		}
		return nil
	}
	k.files, k.names = append(k.files, file), append(k.names, name)
	return file
}

// close flushes and closes all files.
func (k *outputFiles) close() error {
	for _, end := range k.closers {
		if err := end(); k.err == nil {
			k.err = err
		}
	}
	for _, file := range k.files {
		if err := file.Close(); k.err == nil {
			k.err = err
		}
	}
	k.files = nil
	return k.err
}

// abandon closes the files if close was not called.
func (k *outputFiles) abandon() {
	for _, file := range k.files {
		_ = file.Close() // the earlier error is reported
	}
}
