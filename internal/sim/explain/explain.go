// Package explain generates reports about simulator runs. The report of a failure shows the run shrunk to few steps,
// which of these steps were necessary for the failure, and a similar run that violates no invariant.
package explain

import (
	"context"
	"fmt"
	"regexp"
	"time"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/internal/viewer"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim"
)

// A Report is an HTML page that explains one simulator run. Set the options, call [Report.Seeds] or [Report.Tape], and
// then write the page with [viewer.Report.Write].
type Report struct {
	viewer.Report

	Tool   string        // the version of the binary that generates the report
	Replay string        // the command that regenerates the report; by default "driftless explain --seed N"
	Shrink time.Duration // the time limit for shrinking a failure
	Riddle bool          // omit section numbers such as "(§3.5)", which would give away the solution of an exercise

	// Advance, if not nil, is called with the number of seeds run so far.
	Advance func(seeds uint64)

	// Seeds and Tape set the following fields.
	Seed    uint64   // the seed of the run that is explained
	Rule    string   // the name of the violated invariant, or empty
	What    string   // a description of the violation
	Steps   int      // the number of steps in the shrunk failure, or 0
	Missing []string // says which parts could not be added to the report, or why
}

// Seeds runs the seeds from first to last, stops at the lowest seed that fails, and explains that seed. If no seed
// fails, the report shows the run of the lowest seed.
func (r *Report) Seeds(c context.Context, first, last uint64) {
	run := sim.Result{Seed: first, Options: sim.OptionsFromSeed(first, 0)}
	expand := func(seed uint64) sim.Options { return sim.OptionsFromSeed(seed, 0) }
	sim.Sweep(c, first, last, expand, func(result *sim.Result) bool {
		if r.Advance != nil {
			r.Advance(result.Seed - first + 1)
		}
		if result.Failure != nil || result.Seed == first {
			run = *result
		}
		return result.Failure == nil
	})
	r.Seed = run.Seed
	if run.Failure != nil && r.explainFailure(c, &run) {
		return
	}
	h := trace.Heading{
		Core: raft.Fingerprint, Tool: r.Tool, Seed: run.Seed, Options: run.Options.String(), Hash: fmt.Sprintf("%016x", run.Hash),
		Servers: int(run.Options.Nodes) + int(run.Options.Spares), Title: fmt.Sprintf("Seed %d", run.Seed), Replay: r.command(),
	}
	r.record("", h, func(tell func(*trace.Event)) sim.Result { return sim.Trace(run.Seed, run.Options, tell) })
}

// Tape explains the run that a tape has recorded. It returns an error if the tape cannot be replayed.
func (r *Report) Tape(c context.Context, t *trace.Tape) error {
	r.Seed = t.Seed
	if len(t.Actions) > 0 {
		if shrunk, err := sim.Reopen(t); err == nil {
			return r.explainShrunk(c, shrunk)
		}
	} else if replayed, err := sim.Replay(t, sim.ReplayOptions{}); err == nil && replayed.Failure != nil {
		if r.explainFailure(c, &replayed.Result) {
			return nil
		}
	}
	_, err := r.replay("", "The recorded run", t)
	return err
}

// command returns the command line that regenerates the report.
func (r *Report) command() string {
	if r.Replay != "" {
		return r.Replay
	}
	return fmt.Sprintf("driftless explain --seed %d", r.Seed)
}

// sections matches the references to the dissertation, such as " (§3.5)", in the explanation of an invariant.
var sections = regexp.MustCompile(` \(§[^)]*\)`)

// record calls run, and adds the run's trace events and the results of its invariant checks to the report.
func (r *Report) record(role string, h trace.Heading, run func(tell func(*trace.Event)) sim.Result) *viewer.Recording {
	recording := r.Record(role, h)
	tell := recording.Add
	if r.Riddle {
		tell = func(e *trace.Event) {
			e.Why = sections.ReplaceAllString(e.Why, "")
			recording.Add(e)
		}
	}
	result := run(tell)
	checks := result.Checks()
	for i := range checks {
		if r.Riddle {
			checks[i].Why = sections.ReplaceAllString(checks[i].Why, "")
		}
	}
	recording.Add(&trace.Event{Kind: trace.Checked, Checks: checks})
	if f := result.Failure; f != nil && r.Rule == "" {
		r.Rule = f.Rule
		r.What = f.What
	}
	return recording
}

// replay replays a tape, and adds the run to the report.
func (r *Report) replay(role, title string, t *trace.Tape) (*viewer.Recording, error) {
	h := sim.Heading(t, r.Tool)
	h.Title = title
	h.Hash = fmt.Sprintf("%016x", t.Hash)
	h.Replay = r.command()
	var failure error
	recording := r.record(role, h, func(tell func(*trace.Event)) sim.Result {
		replayed, err := sim.Replay(t, sim.ReplayOptions{Tell: tell})
		if err != nil {
			failure = err
			return sim.Result{}
		}
		return replayed.Result
	})
	return recording, failure
}

// explainFailure shrinks a failed run, and adds both the shrunk run and the full run to the report. If the run cannot
// be shrunk, explainFailure only notes the reason in r.Missing, and returns false.
func (r *Report) explainFailure(c context.Context, failed *sim.Result) bool {
	shrunk, err := sim.Shrink(c, failed, r.Shrink)
	if err != nil {
		r.addMissing("a shorter failure, because " + err.Error())
		return false
	}
	if len(shrunk.Actions) == 0 {
		r.addMissing("a shorter failure, because only the whole run shows this one")
		return false
	}
	if err := r.explainShrunk(c, shrunk); err != nil {
		r.addMissing(err.Error())
		return true
	}
	if _, err := r.replay("whole", "The full run, before shrinking", shrunk.Whole()); err != nil {
		r.addMissing("the whole run, because " + err.Error())
	}
	return true
}

// shrunkTitle returns the title of a shrunk failure.
func shrunkTitle(count int) string {
	if count == 1 {
		return "The failure in one step"
	}
	return fmt.Sprintf("The failure in %d steps", count)
}

func (r *Report) addMissing(what string) { r.Missing = append(r.Missing, what) }

// explainShrunk adds a shrunk failure to the report, with the source of a regression test and with the failure's
// counterfactuals. A counterfactual is a rerun in which one step is left out, or one lost message is delivered.
func (r *Report) explainShrunk(c context.Context, s *sim.ShrunkFailure) error {
	r.Steps = s.Steps
	recording, err := r.replay("", shrunkTitle(s.Steps), s.Tape())
	if err != nil {
		return err
	}
	all := s.Counterfactuals(c)
	for i := range all {
		recording.Add(&trace.Event{
			Kind: trace.Counterfactual, Step: all[i].Step, Text: all[i].What, Message: all[i].Message, Rule: all[i].Rule,
		})
	}
	recording.Add(&trace.Event{Kind: trace.Regression, Text: s.Regression()})
	if nearest := s.Nearest(all); nearest != nil {
		_, err = r.replay(viewer.Near, "The closest passing run", nearest)
	}
	return err
}
