package main

import (
	"context"
	"fmt"
	"go/ast"
	"go/types"
	"io"
	"os"
	"strings"

	"github.com/driftless-raft/driftless/internal/progress"
)

// writeLemmas prints the text of spec/LEMMAS.md, which gives each axiom, lemma and theorem as an English sentence.
func (s *source) writeLemmas(out io.Writer) {
	fmt.Fprint(out, "# The proof in sentences\n\n`go run ./tools/prove -lemmas` writes this file. [The README](README.md) explains the argument.\n")
	for _, list := range lemmaLists {
		lemmas := s.lemmas[list[0]]
		fmt.Fprintf(out, "\n## [%s](%s)\n\n", list[1], s.fileOf(lemmas[0].text.Pos()))
		for _, l := range lemmas {
			fmt.Fprintf(out, "- **%s**: %s\n", l.name, l.says)
		}
	}
	for _, name := range assumptions {
		fmt.Fprintf(out, "- **%s**, in [recordEntry](history.go).\n", name)
	}
}

// A removal is an attempt to prove an action without one of its guards, which are the conditions under which the action
// returns an error. If guard is nil, the action keeps all its guards, which serves as the baseline.
type removal struct {
	action      string
	guard       ast.Expr
	obligations []obligation
	open        string // the name of the first obligation that the solver could not prove, or empty
}

func (s *source) removals(wanted func(action string) bool) (all []removal, err error) {
	defer recoverSourceError(&err)
	for _, f := range s.actions {
		if !wanted(f.Name.Name) {
			continue
		}
		with, guards := s.induction(f, nil)
		all = append(all, removal{action: f.Name.Name, obligations: with})
		for _, guard := range guards {
			without, _ := s.induction(f, guard)
			all = append(all, removal{action: f.Name.Name, guard: guard, obligations: without})
		}
	}
	return all, nil
}

// removeGuards repeats the proof of each selected action with one guard left out at a time. It prints the text of
// spec/GUARDS.md, which shows for each guard the first obligation that can't be proven without that guard.
func (p *prover) removeGuards(ctx context.Context, text *source) error {
	all, err := text.removals(p.only.MatchString)
	if err != nil {
		return err
	}
	bar := progress.New(os.Stderr, uint64(len(all)), "guards")
	err = inParallel(p.jobs, len(all), bar.Advance, func(n int) error {
		for _, o := range all[n].obligations {
			if o.control {
				continue
			}
			if proven, err := p.solvers[0].refutes(ctx, &o); !proven {
				all[n].open = o.name
				return err
			}
		}
		return nil
	})
	bar.Finish()
	if err != nil {
		return err
	}
	var rows strings.Builder
	needed := 0
	count := 0
	for _, r := range all {
		if r.guard == nil && r.open != "" {
			return fmt.Errorf("%w by %s even with all guards: %s: %s", errOpen, p.solvers[0].name, r.action, r.open)
		} else if r.guard == nil {
			continue
		}
		count++
		if r.open == "" {
			r.open = "*nothing*"
		} else {
			needed++
		}
		fmt.Fprintf(&rows, "| %s | `%s` | %s |\n", r.action, strings.ReplaceAll(types.ExprString(r.guard), "|", `\|`), r.open)
	}
	fmt.Fprintf(p.out, guardsHeading, count, needed, p.solvers[0].name, count-needed, rows.String())
	return nil
}

const guardsHeading = "# The proof without each guard\n\n`go run ./tools/prove -guards` writes this file." + `

Each of the %d conditions under which an action is refused was left out by itself. Without %d of them, %s leaves an obligation open: this proof
needs the guard, which does not show that every proof would. Without any one of the other %d the proof is complete, so safety does not need it.
Those follow from other guards, serve progress, or hold the core to the protocol more closely. The check of the previous entry is one of them
only because the effect here compares whole logs, which a server cannot do. Parts of a condition, such as the halves of a joint quorum, were not left out singly.

| action | is refused if | the first open obligation without it |
|---|---|---|
%s`
