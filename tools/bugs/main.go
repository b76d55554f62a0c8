// Command bugs injects bugs into the code, one at a time, and measures which test oracle (a check, such as an invariant
// of the simulator) catches each bug, after how many seeds and how much CPU time. Each bug is a diff, whose format
// README.md describes.
package main

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/internal/platform/browser"
)

// These are the exit codes of a run that fails. Package kong chooses the exit code for an invalid command line.
const (
	exitMissed = 1 // with --strict: none of the oracles that a bug's header expects has detected the bug
	exitBroken = 3 // a bug could not be tried, for example because its diff does not apply or compile
)

// options is the command line.
type options struct {
	Dir       []string      `default:"tools/bugs/corpus" help:"Directories of diffs (${default})."`
	Budget    time.Duration `default:"60s" help:"CPU time for each search (${default})."`
	Only      []string      `placeholder:"NAME" help:"Try these bugs only."`
	Sample    sample        `placeholder:"N/M" help:"Try every Mth bug, from the Nth on, which may be any number."`
	Outcomes  bool          `default:"true" negatable:"" help:"Repeat each search with only the checks that clients can observe; --no-outcomes halves the work."`
	Jobs      int           `default:"0" help:"Bugs tried at the same time; 0: two, or one on a single CPU."`
	Explain   string        `placeholder:"NAME" help:"Write a report about the first seed that fails with this bug."`
	Simulator string        `placeholder:"NAME" help:"Build the playground's simulator with this bug in it."`
	Open      bool          `help:"Open that report in a browser."`
	Output    string        `short:"o" placeholder:"FILE" help:"Where that report or simulator goes; otherwise NAME.html or NAME.wasm."`
	JSON      bool          `xor:"format" help:"Print one JSON object per bug."`
	Markdown  bool          `xor:"format" help:"Print the table of bugs and oracles for tools/bugs/RESULTS.md."`
	Strict    bool          `help:"Exit with 1 if a bug is missed by the oracles expected to notice."`
}

// A sample is the value of --sample N/M, which selects every Mth bug: the bugs whose position, counted from 0, equals N
// modulo M.
type sample struct{ number, of int }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (s *sample) UnmarshalText(text []byte) error {
	if _, err := fmt.Sscanf(string(text), "%d/%d", &s.number, &s.of); err != nil || s.of < 1 || s.number < 0 {
		return fmt.Errorf("%q is not a sample: write two whole numbers, as in 3/8", text)
	}
	return nil
}

func main() {
	var o options
	kong.Parse(&o,
		kong.Name("bugs"),
		kong.Description("Inject bugs into the code, one at a time, and see which check detects each."),
	)
	os.Exit(o.run())
}

// run tries the bugs and returns the exit code.
func (o *options) run() int {
	single := o.single()
	if single != nil {
		o.Only = []string{o.Explain + o.Simulator}
	}
	bugs, failures := o.choose()
	for _, failure := range failures {
		fmt.Fprintf(os.Stderr, "bugs: %v\n", failure)
	}
	if len(bugs) == 0 && len(failures) > 0 {
		return exitBroken
	}
	m, err := newMutantBuilder(o.Budget)
	if err != nil {
		fmt.Fprintf(os.Stderr, "bugs: %v\n", err)
		return exitBroken
	}
	defer m.close()
	if single != nil {
		if err := single(m, bugs[0], o.Output); err != nil {
			fmt.Fprintf(os.Stderr, "bugs: %s: %v\n", bugs[0].name, err)
			return exitBroken
		}
		if o.Open && o.Explain != "" {
			if err := browser.Open(cmp.Or(o.Output, o.Explain+".html")); err != nil {
				fmt.Fprintf(os.Stderr, "bugs: the browser could not be opened: %v\n", err)
			}
		}
		return 0
	}
	fmt.Fprintf(os.Stderr, "Building the harness with each bug, and trying it for %v of CPU time at most …\n", o.Budget)
	printer := o.printer()
	printer.begin()
	var results []*result
	for r := range o.try(m, bugs) {
		if r.err != nil {
			failures = append(failures, r.err)
			fmt.Fprintf(os.Stderr, "bugs: %v\n", r.err)
		}
		for _, warning := range r.warnings {
			fmt.Fprintf(os.Stderr, "bugs: %s: %s\n", r.bug.file, warning)
		}
		results = append(results, r)
		printer.one(r)
	}
	printer.end(results)
	switch {
	case len(failures) > 0:
		return exitBroken
	case o.Strict && slices.ContainsFunc(results, func(r *result) bool { return !r.AsExpected }):
		return exitMissed
	}
	return 0
}

// single returns the action for --explain or --simulator, or nil if neither is set.
func (o *options) single() func(m *mutantBuilder, b *bug, output string) error {
	switch {
	case o.Explain != "":
		return (*mutantBuilder).explain
	case o.Simulator != "":
		return (*mutantBuilder).simulator
	}
	return nil
}

// choose reads all diffs, and returns the bugs that --only and --sample select.
func (o *options) choose() (chosen []*bug, failures []error) {
	var bugs []*bug
	for _, directory := range o.Dir {
		more, err := readBugs(directory)
		bugs = append(bugs, more...)
		failures = append(failures, err...)
	}
	for i, b := range bugs {
		inSample := o.Sample.of == 0 || i%o.Sample.of == o.Sample.number%o.Sample.of
		if inSample && (len(o.Only) == 0 || slices.Contains(o.Only, b.name)) {
			chosen = append(chosen, b)
		}
	}
	for _, name := range o.Only {
		if !slices.ContainsFunc(bugs, func(b *bug) bool { return b.name == name }) {
			failures = append(failures, fmt.Errorf("there is no bug %q: see the file names in %s", name, strings.Join(o.Dir, ", ")))
		}
	}
	return chosen, failures
}

// try tests up to --jobs bugs in parallel, and delivers the results in the order of the bugs.
func (o *options) try(m *mutantBuilder, bugs []*bug) <-chan *result {
	jobs := o.Jobs
	if jobs <= 0 {
		jobs = min(2, runtime.NumCPU())
	}
	results := make([]chan *result, len(bugs))
	for i := range results {
		results[i] = make(chan *result, 1)
	}
	var taken atomic.Int64
	for range jobs {
		go func() {
			for at := taken.Add(1) - 1; at < int64(len(bugs)); at = taken.Add(1) - 1 {
				results[at] <- m.try(bugs[at], o.Outcomes)
			}
		}()
	}
	ordered := make(chan *result)
	go func() {
		defer close(ordered)
		for _, r := range results {
			ordered <- <-r
		}
	}()
	return ordered
}
