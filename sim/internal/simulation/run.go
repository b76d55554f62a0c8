package simulation

import (
	"fmt"
	"strings"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/membership"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/rules"
	"github.com/driftless-raft/driftless/sim/internal/workload"
	"github.com/driftless-raft/driftless/trace"
)

// A Result is the outcome of a run.
type Result struct {
	Seed      uint64
	Options   options.Released
	Failure   *rules.Failure // nil if all rules held
	Hash      uint64         // of everything that happened
	Messages  uint64         // delivered to a node
	Events    uint64
	Simulated uint64 // nanoseconds of true time
	Searches  uint64 // linearizability searches
	Undecided uint64 // searches that exceeded their limit
	Scans     uint64 // of all stores
	Coverage  coverage.Counts

	rare          [coverage.RareEventsMax]uint64
	evaluated     rules.Evaluations
	reruns        uint64
	rerunMessages uint64
	states        []uint64
}

// Run runs one seed with the given options, usually those of [FromSeed].
func Run(seed uint64, options options.Options) Result {
	var w Simulation
	return w.Run(seed, &options, decisions.Random(seed))
}

// Run runs one seed, or recording, from the beginning to the end.
func (w *Simulation) Run(seed uint64, options *options.Options, t decisions.Source) Result {
	w.Reset(options, t)
	return w.finish(seed, options)
}

// finish runs what reset has prepared.
func (w *Simulation) finish(seed uint64, options *options.Options) Result {
	w.runPhases()
	r := w.result()
	r.Seed, r.Options = seed, options.Released()
	return r
}

func (w *Simulation) result() Result {
	w.AddToHash(w.Decisions.Hash, w.Now)
	return Result{
		Failure: w.Failure, Hash: w.Hash,
		Messages: w.Messages, Events: w.Events, Simulated: w.Now,
		Searches: w.Workload.Searches, Undecided: w.Workload.Undecided, Scans: w.scan.Count, Coverage: w.Coverage, rare: w.Rare, states: w.samples.listed, evaluated: w.Evaluated,
	}
}

// runPhases runs from bootstrap to the last check. Nothing that a broken core does may end more
// than this run.
func (w *Simulation) runPhases() {
	defer w.RecoverPanic()
	w.Evaluated[rules.AtRun]++
	w.begin()
	if w.Recorder != nil {
		w.Recorder.bootstrapped(w)
	}
	if w.Options.Interactive {
		w.play()
		return
	}
	w.Until(w.Options.FaultPhase)
	if w.Failure == nil && !w.Options.UnsurvivableDamage {
		w.checkLiveness()
	}
	switch {
	case w.Failure != nil:
	case w.Workload.Custom != nil:
		w.Workload.Custom.End()
	case w.Options.CheckHistories:
		w.Workload.CheckHistories()
	}
}

// Replay is the command that runs a seed again.
func (r *Result) Replay(nodes int) string {
	command := fmt.Sprintf("go run ./cmd/driftless sim --seeds %d-%d", r.Seed, r.Seed)
	if nodes != 0 {
		command += fmt.Sprintf(" --nodes %d", nodes)
	}
	if r.Options.Spec {
		command += " --spec"
	}
	if r.Options.Lemmas {
		command += " --lemmas"
	}
	if !r.Options.Histories {
		command += " --no-histories"
	}
	if !r.Options.Scans {
		command += " --no-scans"
	}
	if r.Options.Outcomes {
		command += " --outcomes"
	}
	return command + " --verbose"
}

// status shows all servers, for a failure's sentence.
func (w *Simulation) status() string {
	var b strings.Builder
	for i := range w.Count {
		s := w.Servers[i]
		if i > 0 {
			b.WriteString("; ")
		}
		if !s.Up {
			fmt.Fprintf(&b, "server %d down", s.ID)
			continue
		}
		fmt.Fprintf(&b, "server %d %v term %d commit %d last %d applied %d %s", s.ID, s.LastState.Role, s.LastState.Term,
			s.LastState.Commit, s.LastState.Last, s.Machine.Index, membership.Describe(&s.LastState.Configuration))
		r := &w.Workload.Requests[s.Slot]
		if waiting := r.Proposals.Waiting(); len(waiting) > 0 {
			fmt.Fprintf(&b, ", %d proposals wait, the first at %d of term %d", len(waiting), waiting[0].Index, waiting[0].Term)
		}
		if len(r.StaleTerm) > 0 {
			fmt.Fprintf(&b, ", %d proposals of earlier terms wait, the first at %d of term %d", len(r.StaleTerm), r.StaleTerm[0].Index, r.StaleTerm[0].Term)
		}
		if len(r.Queries) > 0 {
			fmt.Fprintf(&b, ", %d reads wait, the first at %+v", len(r.Queries), r.Queries[0].Point)
		}
	}
	if c := w.Workload.WaitingClient(w.Now); c != nil {
		fmt.Fprintf(&b, "; client %d waits since %d for command %d of session %d", c.Number, c.Since, c.Sequence, c.Session)
	}
	return b.String()
}

// Tape is a recording of the run, without what happens in it.
func (r *Result) Tape() trace.Tape {
	t := trace.Tape{Core: raft.Fingerprint, Seed: r.Seed, Options: options.Internal(&r.Options).Listed(), Hash: r.Hash}
	if r.Failure != nil {
		t.Rule, t.What = r.Failure.Rule, r.Failure.What
	}
	return t
}

// RunCustom runs one seed with a custom workload. Options.Clients is the number of its clients,
// and Options.SnapshotBytes must be enough for its state.
func RunCustom(seed uint64, options options.Options, custom workload.Custom) Result {
	var w Simulation
	options.CheckHistories, options.ScanStores = false, false // there are no registers, and stores are not what is tested
	w.Reset(&options, decisions.Random(seed))
	w.Workload.Custom = custom
	w.Custom = custom.Machine
	custom.Begin(&workload.Run{Workload: &w.Workload})
	return w.finish(seed, &options)
}

// Trace is like [Run], and passes every event to emit. An event is valid only during that call.
func Trace(seed uint64, options options.Options, emit func(*trace.Event)) Result {
	var w Simulation
	w.Emit = emit
	return w.Run(seed, &options, decisions.Random(seed))
}
