// Prove shows that the specification in package spec is safe for any number of servers, terms and entries
// (spec/README.md). It translates that package's Go source into proof obligations in SMT-LIB. The solvers z3
// and cvc5 prove an obligation by showing that its negation is unsatisfiable.
//
//	go run ./tools/prove                                  # everything
//	go run ./tools/prove -only 'Crash: ' -solvers z3      # obligations by a regular expression
//	go run ./tools/prove -only 'Crash: ' -scripts /tmp/x  # also write them to files
//	go run ./tools/prove -guards > spec/GUARDS.md         # leave out each guard in turn
//	go run ./tools/prove -lemmas > spec/LEMMAS.md
//
// The exit code is 0 if each obligation is proven by at least one solver, 1 if not, and 2 if the source can't be
// translated or a solver can't be run. The exit code is also 1 if z3 runs and finds no model of the axioms.
//
// # What can be translated
//
// The specification keeps its state in tables, whose rows are structs. An action is a method of State that takes one
// step of Raft, and its guards are the conditions under which it returns an error instead. An event is a method in
// history.go, which actions call to record what can never be undone, such as a durable vote. An action may contain
// variable definitions, assignments to the fields of table rows, calls, and if and switch statements. It may return an
// error, but only before it changes the state. Any other construct is reported with its position in the source.
//
// The functions of log.go, set.go and tables.go are not translated. The solvers know only what axioms.go says about
// them. The proof assumes without checking that those functions change no row, that Init leaves all rows zero, and that
// integers do not overflow.
//
// # When an obligation is open
//
// An obligation is open if no solver proves it. First run `go test ./spec -run Lemma -walks 500` and `driftless sim
// --lemmas`, which print a seed and a counterexample if they find a lemma false. If the lemma seems true, either the
// invariant is too weak and needs another lemma, or the solver needs a hint in spec/hints.go. The most effective hint
// is `using`, with a short list of facts.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/progress"
)

// errOpen means that the proof is not complete.
var errOpen = errors.New("the specification is not proven")

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err == nil || errors.Is(err, flag.ErrHelp) {
		return
	}
	fmt.Fprintln(os.Stderr, "prove:", err)
	if errors.Is(err, errOpen) {
		os.Exit(1)
	}
	os.Exit(2)
}

// A prover has the settings of a run.
type prover struct {
	solvers []*solver
	only    *regexp.Regexp
	jobs    int
	out     io.Writer
}

func run(ctx context.Context, arguments []string, out io.Writer) error {
	p := &prover{out: out}
	cache, err := os.UserCacheDir()
	if err == nil {
		cache = filepath.Join(cache, "driftless-prove")
	}
	flags := flag.NewFlagSet("prove", flag.ContinueOnError)
	directory := flags.String("spec", "spec", "the `directory` of package spec")
	solvers := flags.String("solvers", "z3,cvc5", "the solvers, with commas between them")
	only := flags.String("only", "", "a regular `expression` for the obligations, or the actions whose guards are left out")
	scripts := flags.String("scripts", "", "also write the obligations to this `directory`")
	guards := flags.Bool("guards", false, "print what the first solver can't prove without each guard")
	lemmas := flags.Bool("lemmas", false, "print the axioms, lemmas and theorems in sentences")
	flags.StringVar(&cache, "cache", cache, "the `directory` of earlier answers; none if it is empty")
	flags.IntVar(&p.jobs, "jobs", runtime.GOMAXPROCS(0), "the number of solvers that run at once")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	if flags.NArg() > 0 || p.jobs < 1 {
		return errors.New("there are only flags, and -jobs is at least 1: see -help")
	}
	if p.only, err = regexp.Compile(*only); err != nil {
		return err
	}
	text, err := load(*directory)
	if err != nil {
		return err
	}
	if *lemmas {
		text.writeLemmas(out)
		return nil
	}
	all, err := text.obligations()
	if err != nil {
		return err
	}
	for name := range strings.SplitSeq(*solvers, ",") {
		s, err := findSolver(ctx, name, cache)
		if err != nil {
			return err
		}
		p.solvers = append(p.solvers, s)
	}
	if *guards {
		return p.removeGuards(ctx, text)
	}
	all = slices.DeleteFunc(all, func(o obligation) bool { return !p.only.MatchString(o.String()) })
	if err := writeScripts(*scripts, all); err != nil {
		return err
	}
	return p.prove(ctx, all)
}

func writeScripts(directory string, all []obligation) error {
	if directory == "" {
		return nil
	}
	err := os.MkdirAll(directory, 0o700)
	punctuation := regexp.MustCompile(`\W+`)
	for n := 0; n < len(all) && err == nil; n++ {
		name := punctuation.ReplaceAllString(all[n].String(), "-") + ".smt2"
		err = os.WriteFile(filepath.Join(directory, name), []byte(all[n].script), 0o600)
	}
	return err
}

// prove gives each obligation to each solver, and prints the obligations that some solver could not prove.
func (p *prover) prove(ctx context.Context, all []obligation) error {
	if len(all) == 0 {
		return fmt.Errorf("no obligation matches %q", p.only)
	}
	refutedBy := make([][]string, len(all))
	bar := progress.New(os.Stderr, uint64(len(all)), "obligations")
	err := inParallel(p.jobs, len(all), bar.Advance, func(n int) error {
		for _, s := range p.solvers {
			if refuted, err := s.refutes(ctx, &all[n]); err != nil {
				return err
			} else if refuted {
				refutedBy[n] = append(refutedBy[n], s.name)
			}
		}
		return nil
	})
	bar.Finish()
	if err != nil {
		return err
	}
	var controls, byAll, bySome, open int
	for n, o := range all {
		switch by := refutedBy[n]; {
		case o.control:
			controls++
			if len(by) > 0 {
				err = errOpen
				fmt.Fprintf(p.out, "CONTRADICTORY: %s finds that what is assumed of %s can never hold\n", by[0], o.action)
			}
		case len(by) == len(p.solvers):
			byAll++
		case len(by) > 0:
			bySome++
			fmt.Fprintf(p.out, "only by %s: %v\n", by[0], &o)
		default:
			open = open + 1
			err = errOpen
			fmt.Fprintf(p.out, "OPEN: %v\n", &o)
		}
	}
	err = errors.Join(err, p.findModels(ctx, all))
	fmt.Fprintf(p.out, "%d obligations: %d proven by every solver, %d by one only, %d open; %d controls\n", len(all)-controls, byAll, bySome, open, controls)
	for _, s := range p.solvers {
		fmt.Fprintf(p.out, "%s: %v of processor time\n", s.version, time.Duration(s.spent.Load()).Round(100*time.Millisecond))
	}
	return err
}

// findModels checks that the axioms are consistent. For each obligation with needsModel set, each solver that can
// search for models must show that the obligation's script is satisfiable.
func (p *prover) findModels(ctx context.Context, all []obligation) error {
	for _, o := range all {
		for _, s := range p.solvers {
			if !o.needsModel || s.modelAttempt == "" {
				continue
			}
			found, err := s.satisfies(ctx, &o)
			if err != nil {
				return err
			}
			if !found {
				fmt.Fprintf(p.out, "NO MODEL: %s can't show that what is assumed of %s can hold\n", s.name, o.action)
				return errOpen
			}
			fmt.Fprintf(p.out, "%s finds a model of what is assumed of %s\n", s.name, o.action)
		}
	}
	return nil
}
