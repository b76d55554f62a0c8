// Command stacksim is the deterministic simulator of the full stack. It runs the real server, service, client and operator
// commands under faults that are drawn from a seed, and checks invariants. README.md describes its use.
//
// This package builds a worker binary, runs one worker process for each seed, and reports the results. The internal packages are:
//
//	overlay     the patches that make Go's runtime deterministic
//	instrument  the injection points (sites) and reduced limits that are added to copies of the product's files
//	seeded      the API through which the other packages control the patched runtime and the sites
//	plan        the description of a run (cluster, load and faults), drawn from a seed
//	world       the simulated machines, their server processes, and the merged log
//	faults      the implementation of each fault, and the simulated operator
//	workload    the simulated clients
//	model       the reference implementation of the service, against which each step is checked
//	result      the invariants (rules), their exemptions, and the outcome of a run
//	worker      the program that runs one plan
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"github.com/driftless-raft/driftless/internal/seedrange"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// These are the exit codes of the command. For a usage error, the flag parser (package kong) exits with a code of its own.
const (
	exitFailed = 1 // A seed violated an invariant, no seed checked some invariant, or --diagnose scored too low.
	exitBroken = 3 // The simulator could not be built or run, or was interrupted.
)

// options holds the command-line flags.
type options struct {
	Seeds     seeds         `default:"1-100" placeholder:"A-B" help:"Seed, or range of seeds (${default})."`
	With      []plan.Kind   `placeholder:"KIND" help:"Run only seeds with one of these kinds of fault ('access' for access rules)."`
	Diagnose  bool          `xor:"draw" help:"Inject at most two faults, and score the diagnosis of 'driftless explain'."`
	Advice    bool          `xor:"draw" help:"Have an operator repair damage in every seed, as 'cluster status' advises."`
	Twice     uint64        `placeholder:"N" help:"Run every Nth seed twice, and compare the hashes."`
	Stop      bool          `help:"Start no more seeds after the first failure."`
	Budget    time.Duration `help:"Start no more seeds after using this much CPU time."`
	Jobs      int           `help:"Number of seeds to run in parallel (default: the number of CPUs)."`
	Timeout   time.Duration `default:"2m" help:"Wall-clock time after which a run fails as stuck (${default})."`
	Shrink    bool          `default:"true" negatable:"" help:"Remove the faults that the first failure does not need."`
	Faults    []int         `placeholder:"N" help:"Inject only the faults with these numbers; 0 for none."`
	Without   []plan.Part   `enum:"strikes,stalls,limits,crowds,locks,watches" help:"Disable these parts of a run: ${enum}."`
	Schedule  uint64        `placeholder:"N" help:"Run the same faults with different requests and delays."`
	Logs      bool          `help:"Print the whole log of each seed to standard error."`
	Patch     string        `xor:"build" placeholder:"FILE" help:"Build with this unified diff applied."`
	Score     string        `xor:"build" placeholder:"GLOB" help:"Search for the bug in each matching diff, and count the bugs found."`
	Switches  int           `placeholder:"N" help:"With --patch: search for each of N bugs, which STACKSIM_BUG=1…N enables."`
	Cover     bool          `help:"Print the branch coverage of the seeds."`
	Profile   string        `placeholder:"FILE" help:"Write the branch coverage as a profile for 'go tool cover'."`
	Unreached bool          `help:"List the branches that no seed has reached."`
	JSON      bool          `help:"Print a JSON object for each failed seed, and then the summary."`

	goVersion string // goVersion is the version of Go that builds the worker.
}

type seeds struct{ first, last uint64 }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (s *seeds) UnmarshalText(text []byte) (err error) {
	if s.first, s.last, err = seedrange.Parse(string(text)); err != nil {
		return fmt.Errorf("%q is neither a seed, such as 17, nor a range, such as 1-300", text)
	}
	return nil
}

// Validate rejects invalid combinations of flags. Package kong calls it after parsing.
func (o *options) Validate() error {
	if o.Switches != 0 && o.Patch == "" {
		return errors.New("--switches needs --patch, with the diff that has the bugs")
	}
	return nil
}

func main() {
	var o options
	kong.Parse(&o, kong.Name("stacksim"), kong.Description("Run real servers and clients under faults that a seed chooses."))
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	found, err := o.run(ctx, os.Stdout)
	stop()
	switch {
	case err != nil:
		fmt.Fprintln(os.Stderr, "stacksim:", err)
		os.Exit(exitBroken)
	case found.Failed > 0 || len(found.Unevaluated) > 0 || !isGoodDiagnosis(found.Diagnoses):
		os.Exit(exitFailed)
	}
}

func (o *options) run(ctx context.Context, out io.Writer) (*summary, error) {
	directory, err := os.MkdirTemp("", "stacksim")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(directory) //nolint:errcheck // A leftover temporary directory does no harm.
	b, err := newBuilder(ctx, directory)
	if err != nil {
		return nil, err
	}
	o.goVersion = b.goVersion
	fmt.Fprintf(os.Stderr, "Building the simulator with %s, which takes minutes the first time …\n", b.goVersion)
	w := &worker{timeout: o.Timeout}
	if w.program, err = b.build(ctx, o.Patch); err != nil {
		return nil, err
	}
	if o.Switches > 0 {
		return &summary{}, o.scoreSwitches(ctx, *w, out)
	}
	if o.Score != "" {
		return &summary{}, o.score(ctx, b, *w, out)
	}
	r := newReport(o, out)
	if err := o.sweep(ctx, w.run, r.add); err != nil {
		return nil, err
	}
	if o.Profile != "" {
		if err := os.WriteFile(o.Profile, r.probes.profile(), 0o600); err != nil {
			return nil, err
		}
	}
	if r.first != nil && o.Shrink {
		fmt.Fprintf(os.Stderr, "Shrinking seed %d …\n", r.first.plan.Seed)
		if r.first, err = shrink(ctx, w.run, r.first); err != nil {
			return nil, err
		}
	}
	r.finish()
	return &r.summary, nil
}

func (o *options) draw(seed uint64) plan.Plan {
	if o.Diagnose {
		return plan.DrawDiagnosis(seed)
	}
	if o.Advice {
		return plan.DrawAdvice(seed)
	}
	return plan.Draw(seed)
}

// plan returns the plan of a seed, modified by --without, --schedule and --faults.
func (o *options) plan(seed uint64) plan.Plan {
	p := o.draw(seed).Without(o.Without...)
	p.Schedule = o.Schedule
	if o.Faults != nil {
		return p.Only(o.Faults)
	}
	return p
}

// replay returns the command that runs a plan again.
func (o *options) replay(p plan.Plan, rule result.Rule) string {
	command := fmt.Sprint("go run ./tools/stacksim --no-shrink --logs --seeds ", p.Seed)
	if o.goVersion != "" { // The same seed produces a different run with another version of Go.
		command = "GOTOOLCHAIN=" + o.goVersion + " " + command
	}
	if len(p.Faults) < len(o.draw(p.Seed).Faults) {
		command += " --faults " + cmp.Or(commaList(p.Numbers()), "0")
	}
	if len(p.RemovedParts) > 0 {
		command += " --without " + commaList(p.RemovedParts)
	}
	if o.Advice {
		command += " --advice"
	}
	if p.Diagnose {
		command += " --diagnose"
	}
	if p.Schedule != 0 {
		command += fmt.Sprint(" --schedule ", p.Schedule)
	}
	if rule == result.Deterministic {
		command += " --twice 1"
	}
	if o.Patch != "" {
		command += fmt.Sprintf(" --patch %q", o.Patch)
	}
	return command
}

func commaList[T any](values []T) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(values), "[]"), " ", ",")
}
