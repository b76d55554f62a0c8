// Package soak runs a cluster of real servers through upgrades, failures and restores, and checks what its clients see and
// what its servers use. docs/internals/real-faults.md describes it.
package soak

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// Broken is the verdict of a run that this machine could not complete.
const Broken = "broken"

var errDone = errors.New("the time is over")

// Options describe a run.
type Options struct {
	Program     string   // the driftless program
	From        string   // From is an older binary to begin with, or empty.
	Environment []string // Environment holds the environment variables for both binaries.
	For         time.Duration
	Every       time.Duration // the pause before each step
	Rate        int           // writes per second, and as many reads
	Seed        uint64
	Only        []string  // names of steps; empty: all
	Keep        bool      // keep the evidence of a run that passes
	NoDisks     error     // the result of [proccluster.EnterMountNamespace]
	Calendar    io.Writer // receives a line after each step
}

// A run is a cluster, its operator and its clients. One goroutine owns it.
type run struct {
	Options
	processes *proccluster.Cluster
	began     time.Time
	random    *rand.Rand
	nodes     []*node
	operator  *proccluster.Operator
	status    status // status is the latest output of `cluster status`.
	client    atomic.Pointer[client.Client]
	clients   clients
	backedUp  versions        // what was acknowledged at the last step "backup"
	early     bool            // any server may be restarted; later server 1 is spared
	samples   int             // how often the servers were measured
	cached    int             // bytes of ballast that were written to fill their caches
	longest   *processSamples // longest are the samples of the longest-running server process.
	report    Report
}

func newRun(o *Options) *run {
	r := &run{
		Options: *o, processes: proccluster.New(proccluster.Config{}), began: time.Now(),
		random: rand.New(rand.NewPCG(o.Seed, 0)), longest: &processSamples{}, early: true,
		report: Report{Seed: o.Seed, Steps: map[string]int{}, Skipped: map[string]string{}, Growth: []Growth{}, Calendar: []Entry{}},
	}
	r.clients.store = func() store { return r.client.Load() }
	return r
}

func (r *run) path(name string) string { return filepath.Join(r.processes.Folder, name) }

// Run runs a soak until its time is over, a check fails or the context ends. It leaves no process or mount behind.
func Run(ctx context.Context, o *Options) *Report {
	r := newRun(o)
	working, end := context.WithCancelCause(ctx)
	end(cmp.Or(r.work(working, end), errDone))
	r.clients.tasks.Wait()
	err := context.Cause(working) // the first error: later ones follow from it
	if errors.Is(err, errDone) || errors.Is(err, context.Cause(ctx)) {
		err = nil
	}
	r.setVerdict(cmp.Or(err, r.judgeGrowth()), ctx.Err() != nil)
	if err := r.cleanUp(); err != nil && r.report.Finding == "" {
		r.report.Verdict, r.report.Finding = Broken, err.Error()
	}
	return &r.report
}

// work creates the cluster, starts the clients, and does steps until the time is over.
func (r *run) work(ctx context.Context, fail func(error)) error {
	if err := r.prepare(ctx); err != nil {
		return err
	}
	writeHeading(r.Calendar, &r.Options)
	r.clients.start(ctx, r.Rate, fail)
	possible := r.possibleSteps()
	var round []step
	if r.From != "" {
		round = append(round, upgrade)
	}
	for rounds := 0; time.Since(r.began)+r.Every < r.For; round = round[1:] {
		if len(round) == 0 {
			// In rounds after a fifth of the time server 1 is never restarted, so that a leak has time to show.
			r.early, rounds = rounds == 0 || time.Since(r.began) < r.For/5, rounds+1
			round = slices.DeleteFunc(slices.Clone(possible), func(s step) bool { return s.restartsAll && !r.early })
			r.random.Shuffle(len(round), func(i, j int) { round[i], round[j] = round[j], round[i] })
		}
		if len(round) == 0 {
			round = append(round, idle)
		}
		if err := r.perform(ctx, &round[0], r.Every); err != nil {
			return err
		}
	}
	return r.perform(ctx, &idle, r.For-time.Since(r.began))
}

func (r *run) prepare(ctx context.Context) (err error) {
	temporary, err := filepath.Abs(os.TempDir())
	if err != nil {
		return err
	}
	if r.processes.Folder, err = os.MkdirTemp(temporary, "driftless-soak-"); err != nil {
		return err
	}
	if err := r.createNodes(); err != nil {
		return err
	}
	if err := r.issue(ctx, "--server", r.processes.Host(1), "--client", "operator"); err != nil {
		return err
	}
	r.operator = r.newOperator(cmp.Or(r.From, r.Program))
	if err := r.connect(ctx); err != nil {
		return err
	}
	if err := r.create(ctx, "bootstrap"); err != nil {
		return err
	}
	return r.awaitHealthy(ctx)
}

// possibleSteps returns the steps that are wanted and that this machine can do, and notes the reason for the others.
func (r *run) possibleSteps() []step {
	skipped := r.report.Skipped
	skipped["wall_clock"] = "it can't be stepped for one process, and the machine's is never changed"
	if r.From == "" {
		skipped[upgrade.name] = "--from names no older program"
	}
	if r.NoDisks != nil {
		skipped["disk_full"], skipped["all_disks_full"] = r.NoDisks.Error(), r.NoDisks.Error()
	}
	if err := proccluster.CheckClocks(); err != nil {
		skipped["clocks"] = err.Error()
	}
	if err := proccluster.CheckPause(); err != nil {
		skipped["pause"] = err.Error()
	}
	return slices.DeleteFunc(slices.Clone(steps), func(s step) bool {
		if len(r.Only) > 0 && !slices.Contains(r.Only, s.name) {
			skipped[s.name] = "--only leaves it out"
		}
		return skipped[s.name] != ""
	})
}

// perform does a step after a pause, checks the cluster, and writes a line of the calendar.
func (r *run) perform(ctx context.Context, s *step, pause time.Duration) error {
	if err := proccluster.Sleep(ctx, pause); err != nil {
		return err
	}
	entry := Entry{Second: int(time.Since(r.began).Seconds()), Step: s.name}
	n, detail, err := r.choose(ctx, s)
	if err == nil {
		err = s.do(r, ctx, n)
	}
	if err == nil {
		err = r.check(ctx)
	}
	if entry.Detail, entry.ClientImpact = detail, r.clients.takeImpact(); err == nil {
		r.report.Steps[s.name]++
	} else {
		entry.Detail = "not completed: " + detail
	}
	r.report.record(&entry)
	entry.writeText(r.Calendar)
	return err
}

// check waits until the cluster and its clients have recovered, checks all keys, and measures the servers.
func (r *run) check(ctx context.Context) error {
	if err := r.awaitHealthy(ctx); err != nil {
		return err
	}
	if err := r.clients.awaitProgress(ctx); err != nil {
		return err
	}
	if _, err := r.clients.audit(ctx); err != nil {
		return err
	}
	return r.measure(ctx)
}

// setVerdict completes the report, and derives its verdict from the run's error and whether the run was interrupted.
func (r *run) setVerdict(err error, interrupted bool) {
	report := &r.report
	report.add(r.clients.takeImpact())
	report.Seconds = int(time.Since(r.began).Seconds())
	for _, name := range append(StepNames(), upgrade.name) {
		if report.Steps[name] == 0 && report.Skipped[name] == "" {
			report.Skipped[name] = "the run ended first"
		}
	}
	_, found := errors.AsType[verdict.FindingError](err)
	switch {
	case found:
		report.Verdict, report.Finding = verdict.Failed, err.Error()
	case interrupted:
		report.Verdict = verdict.Interrupted
	case err != nil:
		report.Verdict, report.Finding = Broken, err.Error()
	default:
		report.Verdict = verdict.Passed
	}
}

// cleanUp ends the servers, and removes their files unless they are evidence.
func (r *run) cleanUp() (err error) {
	if c := r.client.Load(); c != nil {
		err = c.Close()
	}
	if r.Keep || r.report.Finding != "" {
		r.report.Evidence = r.processes.Folder
		return errors.Join(err, r.processes.Close())
	}
	return errors.Join(err, r.processes.Remove())
}
