// Package soak runs a cluster of real servers through upgrades, faults and restores, and checks what its clients see and
// what its servers use. internal/harness/soak/README.md describes it.
//
// A run performs one step after another while clients work. The table in steps.go lists the steps, and checks.go has the
// checks that follow each step. The methods of a run are written like a test: the first error, whether of a step or of
// a client, ends the script at once, so that nothing changes the evidence afterwards.
package soak

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// Broken is the verdict of a run that this machine could not complete.
const Broken = "broken"

var errDone = errors.New("the time is over")

// finding returns an error that blames the cluster, rather than the machine that runs the test.
func finding(format string, arguments ...any) error {
	return verdict.FindingError(fmt.Sprintf(format, arguments...))
}

// Options describe a run.
type Options struct {
	Program     string   // the driftless program
	From        string   // From is an older binary to begin with, or empty.
	Environment []string // Environment holds the environment variables for both binaries.
	Servers     int      // Servers is the number of members, from 3 to 7.
	For         time.Duration
	Every       time.Duration // the pause before each step
	Rate        int           // writes per second, and as many reads
	Seed        uint64
	Only        []string // names of steps; empty: all
	// Complete makes the run last until each wanted step is done and, unless Only is set, growth can be judged. A step
	// that this machine can't do then makes the run [Broken], instead of being skipped.
	Complete bool
	Keep     bool      // keep the evidence of a run that passes
	NoDisks  error     // the result of [proccluster.EnterNamespaces]
	Calendar io.Writer // receives a line after each step
}

// A run is a cluster, its operator and its clients. The goroutine of its script owns it.
type run struct {
	Options
	ctx    context.Context // It ends with the run's first error.
	began  time.Time
	random *rand.Rand
	report Report

	processes *proccluster.Cluster
	network   *proccluster.Network // It is nil if the servers use loopback addresses, and noNetwork then says why.
	noNetwork error
	hosts     []string // These are the hosts of all addresses that servers may have.
	members   []*node
	spare     *node
	leader    *node // leader and term are the result of the latest call of awaitLeader.
	term      uint64

	operator    *proccluster.Operator
	connections [connections]atomic.Pointer[connection]
	clients     clients

	early     bool            // any server may be restarted; later the first member is spared
	samples   int             // how often the servers were measured
	cached    int             // bytes of ballast that were written to fill their caches
	longest   *processSamples // longest are the samples of the longest-running server process.
	failovers []failover
}

func newRun(o *Options) *run {
	r := &run{
		Options: *o, processes: proccluster.New(proccluster.Config{Logs: proccluster.NewLogs()}), began: time.Now(),
		random: rand.New(rand.NewPCG(o.Seed, 0)), longest: &processSamples{}, early: true,
		report: Report{Seed: o.Seed, Steps: map[string]int{}, Skipped: map[string]string{}, Growth: []Growth{}, Calendar: []Entry{}},
	}
	r.Environment = append(slices.Clip(r.Environment), "NO_PROXY=*") // No proxy can reach the run's addresses.
	r.clients.rate = o.Rate
	r.clients.store = func(connection int) store { return r.connections[connection].Load() }
	return r
}

func (r *run) path(name string) string { return filepath.Join(r.processes.Folder, name) }

// Run runs a soak until its time is over, a check fails or the context ends. It leaves no process or mount behind.
func Run(ctx context.Context, o *Options) *Report {
	r := newRun(o)
	return r.conduct(ctx, func() {
		r.prepare()
		possible, err := r.possibleSteps()
		r.must(err)
		r.begin()
		r.performSteps(possible)
	})
}

// conduct runs a script, cleans up, and completes the report.
func (r *run) conduct(ctx context.Context, script func()) *Report {
	err := r.play(ctx, script)
	r.stopClients()
	r.setVerdict(cmp.Or(err, r.judgeGrowth()), ctx.Err() != nil)
	if err := r.cleanUp(); err != nil && r.report.Finding == "" {
		r.report.Verdict, r.report.Finding = Broken, err.Error()
	}
	return &r.report
}

// play runs a script, and returns the first error of the script or the clients, because later errors follow from it.
func (r *run) play(ctx context.Context, script func()) error {
	r.ctx, r.clients.fail = context.WithCancelCause(ctx)
	var playing sync.WaitGroup
	playing.Go(script)
	playing.Wait()
	r.clients.fail(errDone)
	if err := context.Cause(r.ctx); !errors.Is(err, errDone) && !errors.Is(err, context.Cause(ctx)) {
		return err
	}
	return nil
}

// must ends the script after an error, or if the run has ended. Only the script's goroutine may call it.
func (r *run) must(err error) {
	r.clients.failOn(err)
	if r.ctx.Err() != nil {
		runtime.Goexit()
	}
}

func (r *run) sleep(length time.Duration) { r.must(proccluster.Sleep(r.ctx, length)) }

// prepare creates the nodes and the certificates, and starts no server.
func (r *run) prepare() {
	temporary, err := filepath.Abs(os.TempDir())
	r.must(err)
	r.processes.Folder, err = os.MkdirTemp(temporary, "driftless-soak-")
	r.must(err)
	r.createNodes()
	// The certificates are valid for five years, so that they outlast the test in which wall clocks jump.
	r.issue("--server", strings.Join(r.hosts, ","), "--client", "operator", "--valid-for", "43800h")
	r.operator = r.newOperator(cmp.Or(r.From, r.Program))
	r.connect()
}

// begin creates the cluster, and starts the clients.
func (r *run) begin() {
	r.operator.Strict = true // The binaries have shown that they run here, so from now on a silent command is a finding.
	r.start(r.members...)
	r.create("bootstrap")
	r.awaitHealthy()
	writeHeading(r.Calendar, &r.Options)
	r.clients.start(r.ctx)
	r.clients.tasks.Go(r.requestSnapshots)
}

// setVerdict completes the report, and derives its verdict from the run's error and whether the run was interrupted.
func (r *run) setVerdict(err error, interrupted bool) {
	report := &r.report
	report.add(r.clients.takeImpact())
	report.Failovers = summarize(r.failovers)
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

// stopClients closes the connections, which ends all requests, and waits for the clients. Their context must have ended.
func (r *run) stopClients() {
	for i := range r.connections {
		if c := r.connections[i].Load(); c != nil {
			_ = c.Close() // It fails only for a client that has taken locks.
		}
	}
	r.clients.stop()
}

// cleanUp ends the servers, and removes their files unless they are evidence.
func (r *run) cleanUp() (err error) {
	if r.network != nil {
		err = r.network.Close()
	}
	if r.Keep || r.report.Finding != "" {
		r.report.Evidence = r.processes.Folder
		return errors.Join(err, r.processes.Close())
	}
	return errors.Join(err, r.processes.Remove())
}
