//go:build linux

// Command mutate changes the code in many small ways, one at a time, and reports the
// changes that no test notices. tools/mutate/README.md explains its use.
//
// All selected mutations are compiled into one build, and an environment variable switches on one mutation at a time.
// Each test first runs without a mutation, to measure how long it takes and which mutations it reaches. A test reaches
// a mutation if it executes the mutated code in a state in which the mutation would make a difference.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"

	"github.com/alecthomas/kong"
)

// options is the command line.
type options struct {
	Packages  []string       `arg:"" optional:"" help:"Packages to mutate; otherwise all of the product."`
	Sample    int            `placeholder:"N" help:"Draw this many mutations; otherwise all are tried."`
	Seed      uint64         `default:"1" help:"Seed of the draw (${default})."`
	Changed   string         `placeholder:"COMMIT" help:"Mutate only the functions that have changed since this commit."`
	Only      string         `placeholder:"FILE" help:"Try only the mutations that this file lists."`
	TestSets  []string       `placeholder:"NAME" help:"After the mutated package's tests, run these instead of its users' tests: folders, simulator, contract, processes or none."`
	Slow      bool           `help:"Run the slow tests too."`
	Race      bool           `help:"Also draw mutations that omit a lock, which need a build with the race detector."`
	Tests     *regexp.Regexp `default:"." placeholder:"REGEXP" help:"Run only the tests that match."`
	Budget    time.Duration  `default:"40s" help:"For each mutation, run tests that take at most this much CPU time unmutated (${default})."`
	Jobs      int            `default:"4" help:"Mutations tried at the same time (${default})."`
	State     string         `type:"path" placeholder:"DIRECTORY" help:"Keep verdicts here, and resume from them. Use a new directory when code, tests, test sets or budget have changed."`
	Earlier   string         `type:"existingfile" placeholder:"FILE" help:"The verdicts.jsonl of an earlier --state. The test that caught a mutation then runs first."`
	Survivors string         `default:"tools/mutate/survivors.txt" help:"The list of known survivors (${default})."`
	List      bool           `help:"Print the mutations that are drawn, and try none."`
}

// Validate rejects flag values that are out of range. Package kong calls it after parsing the command line.
func (o *options) Validate() error {
	if o.Jobs < 1 || o.Sample < 0 || o.Budget <= 0 {
		return errors.New("--jobs, --sample and --budget have to be positive")
	}
	return nil
}

// buildTags returns the tags with which the tests of packages are listed and built.
func (o *options) buildTags() string {
	if o.Slow {
		return "slow"
	}
	return ""
}

var errSurvivors = errors.New("mutations survive that are not listed: add a test for each, or a line to the list of survivors")

func main() {
	enterSandbox()
	var o options
	parsed := kong.Parse(&o, kong.Name("mutate"), kong.Description("Change the code in small ways, and report the changes that no test notices."))
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := o.run(ctx, os.Stdout)
	stop()
	parsed.FatalIfErrorf(err)
}

func (o *options) run(ctx context.Context, out io.Writer) error {
	began := time.Now()
	module, err := findModule(ctx)
	if err != nil {
		return err
	}
	remarks, err := readList(o.Survivors)
	if err != nil {
		return err
	}
	layout, err := module.readLayout(ctx, o.buildTags())
	if err != nil {
		return err
	}
	if err := layout.checkTestSets(o.TestSets); err != nil {
		return err
	}
	patterns := o.Packages
	if len(patterns) == 0 {
		for _, folder := range layout.product {
			patterns = append(patterns, "./"+folder)
		}
	}
	all, err := module.mutations(ctx, patterns)
	if err != nil {
		return err
	}
	if len(o.Packages) == 0 {
		for _, name := range missing(remarks, all) {
			fmt.Fprintf(out, "# Remove from the list, since its code is gone: %s\n", name)
		}
	}
	drawn, err := o.draw(ctx, module.root, all)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "# Seed %d draws %d of %d mutations.\n", o.Seed, len(drawn), len(all))
	if o.List {
		for _, m := range drawn {
			fmt.Fprintf(out, "%s\t%s:%d\n", m.name, filepath.Join(m.file.folder, filepath.Base(m.file.path)), m.line)
		}
		return nil
	}
	r := &runner{options: o, module: module, layout: layout, out: out, suites: map[string]*suite{}}
	defer reportTime(out, began)
	verdicts, err := r.tryAll(ctx, all, drawn)
	if report(out, drawn, verdicts, remarks) > 0 && err == nil {
		return errSurvivors
	}
	return err
}

// tryAll runs the tests against each mutation in drawn that has no saved verdict yet, and returns the saved and the new
// verdicts by the mutation's name.
func (r *runner) tryAll(ctx context.Context, all, drawn []*mutation) (verdicts map[string]verdict, err error) {
	scratch, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	r.State = cmp.Or(r.State, scratch)
	r.temporary = filepath.Join(scratch, "t")
	if err := errors.Join(os.MkdirAll(r.State, 0o700), os.Mkdir(r.temporary, 0o700)); err != nil {
		return nil, err
	}
	inBuild := slices.DeleteFunc(slices.Clone(all), func(m *mutation) bool { return !slices.Contains(drawn, m) })
	if r.overlay, err = r.module.writeOverlay(r.State, inBuild); err != nil {
		return nil, err
	}
	file := filepath.Join(r.State, "verdicts.jsonl")
	if verdicts, err = readVerdicts(file); err != nil {
		return nil, err
	}
	earlier, err := readVerdicts(r.Earlier)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(earlier)) {
		r.catchers.add(earlier[name])
	}
	pending := slices.DeleteFunc(slices.Clone(drawn), func(m *mutation) bool { _, tried := verdicts[m.name]; return tried })
	err = inParallel(r.Jobs, len(pending), func(i int) error {
		v, err := r.try(ctx, pending[i])
		if err != nil {
			return err
		}
		r.mutex.Lock()
		defer r.mutex.Unlock()
		verdicts[v.Mutation] = v
		if len(verdicts)%20 == 0 {
			fmt.Fprintf(r.out, "# %d are done.\n", len(verdicts))
		}
		return appendVerdict(file, v)
	})
	return verdicts, err
}
