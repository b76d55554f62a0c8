package simulate

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/sim"
)

// failureFlags control what happens after a seed has failed.
type failureFlags struct {
	Shrink     bool          `default:"true" negatable:"" help:"Shrink the first failure to its essential steps, and explain them (default: on)."`
	ShrinkTime time.Duration `default:"5s" placeholder:"TIME" help:"Maximum time for shrinking (default: ${default})."`
	Out        string        `default:"driftless-failures" allowempty:"" placeholder:"DIR" help:"Directory for the shrunk failure's recordings and regression test (default: ${default}). Pass an empty string to write no files."`
}

// A simFailure describes the first seed that failed.
type simFailure struct {
	ShrunkSteps      int      `json:"shrunk_steps,omitempty"`     // steps of the shrunk failure
	Story            string   `json:"story,omitempty"`            // a description of these steps
	Files            []string `json:"files,omitempty"`            // the files written
	Nondeterministic string   `json:"nondeterministic,omitempty"` // how a second run of the same seed differed

	problems []string
}

// explain runs a failed seed again, shrinks it and saves the result. If the context ends, it uses the shortest failure
// so far.
func (f *failureFlags) explain(c context.Context, failed *sim.Result) *simFailure {
	switch {
	case !f.Shrink:
		return &simFailure{}
	case failed.Failure.Rule == "nondeterminism":
		return &simFailure{Nondeterministic: failed.Failure.What}
	}
	shrunk, err := sim.Shrink(c, failed, f.ShrinkTime)
	if err != nil {
		return &simFailure{Nondeterministic: err.Error()}
	}
	summary := &simFailure{ShrunkSteps: shrunk.Steps, Story: shrunk.Story}
	if f.Out != "" {
		summary.save(f.Out, shrunk)
	}
	return summary
}

// save writes the files of a failure. Write errors are only collected, so that they don't hide the failure.
func (f *simFailure) save(directory string, s *sim.ShrunkFailure) {
	if err := os.MkdirAll(directory, 0o755); err != nil {
		f.problems = append(f.problems, err.Error())
		return
	}
	name := filepath.Join(directory, fmt.Sprintf("seed-%d", s.Seed))
	f.write(name+".tape", func(to io.Writer) error { return writeTape(to, s.Whole()) })
	if len(s.Actions) > 0 {
		f.write(name+"-short.tape", func(to io.Writer) error { return writeTape(to, s.Tape()) })
	}
	// The name does not end in .go, or the file would become part of the package around it.
	f.write(name+"_test.go.txt", func(to io.Writer) error {
		_, err := io.WriteString(to, s.Regression())
		return err
	})
}

func writeTape(to io.Writer, t *trace.Tape) error {
	t.Tool = cli.Version()
	return t.Write(to)
}

// write writes a file atomically, and records its name or the error.
func (f *simFailure) write(name string, write func(io.Writer) error) {
	if err := cli.WriteFile(name, write); err != nil {
		f.problems = append(f.problems, err.Error())
		return
	}
	f.Files = append(f.Files, name)
}

// WriteText writes the result for people.
func (f *simFailure) WriteText(out io.Writer) {
	switch {
	case f.Nondeterministic != "":
		fmt.Fprintf(out, "\n%s.\nA decision is missing from the tape: that is a bug of the simulator.\n", f.Nondeterministic)
	case f.Story != "":
		fmt.Fprintf(out, "\nWhat happens, step by step, %d in all:\n\n%s", f.ShrunkSteps, f.Story)
	}
	if len(f.Files) > 0 {
		fmt.Fprintf(out, "\nWritten: %s\n", strings.Join(f.Files, ", "))
	}
	tape := "" // The last tape is the shortest.
	for _, name := range f.Files {
		if filepath.Ext(name) == ".tape" {
			tape = name
		}
	}
	if tape != "" {
		fmt.Fprintf(out, "See every step:\n  driftless replay --verbose %s\n", tape)
	}
}

// warn prints the write errors.
func (f *simFailure) warn(to io.Writer) {
	for _, problem := range f.problems {
		fmt.Fprintf(to, "driftless sim: %s\n", problem)
	}
}
