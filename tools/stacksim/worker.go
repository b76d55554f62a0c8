package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/driftless-raft/driftless/tools/stacksim/internal/instrument"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// A run is a plan together with the result and the log of executing it.
type run struct {
	result.Result
	plan     plan.Plan
	log      string
	cpu      time.Duration
	repeated bool // The plan was run twice. The result, log and CPU time belong to the first run.
}

// A runner executes a plan. An error means that the simulator failed; a bug in the product is reported as the run's Violation.
type runner func(context.Context, plan.Plan) (*run, error)

// A worker is the compiled simulator binary, which executes one plan in each process.
type worker struct {
	program string
	bug     int // bug selects the active bug in a build with several bugs (--switches), and is 0 otherwise.

	timeout time.Duration
}

var panicLine = regexp.MustCompile(`(?m)^(panic|fatal error): .*`)

// run executes a plan in a new process. A panic or a timeout of the process is reported as a violation.
func (w *worker) run(ctx context.Context, p plan.Plan) (*run, error) {
	input, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	var log strings.Builder
	command := exec.CommandContext(limited, w.program)
	command.Stdin, command.Stderr = bytes.NewReader(input), &log
	// The worker inherits no environment variables, because Go, gRPC and OpenTelemetry read many that would change the run.
	command.Env = []string{"GOMAXPROCS=1", "GOGC=off", "GODEBUG=gcshrinkstackoff=1", "TZ=UTC"}
	command.Env = append(command.Env, fmt.Sprint("STACKSIM_BUG=", w.bug))
	for _, name := range slices.Sorted(maps.Keys(p.Limits)) {
		command.Env = append(command.Env, fmt.Sprint(instrument.LimitPrefix, name, "=", p.Limits[name]))
	}
	// On SIGQUIT, Go prints the stack of the running goroutine, which shows where the worker spins.
	command.Cancel, command.WaitDelay = func() error { return command.Process.Signal(syscall.SIGQUIT) }, 10*time.Second
	output, err := command.Output()
	if ctx.Err() != nil || command.ProcessState == nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	r := &run{plan: p, log: log.String(), cpu: command.ProcessState.UserTime() + command.ProcessState.SystemTime()}
	switch {
	case err == nil:
		return r, json.Unmarshal(output, &r.Result)
	case limited.Err() != nil:
		r.Violation = result.Violated(result.NoSpin, lastTime(r.log), "it was stopped after %v of real time", w.timeout)
	case panicLine.MatchString(r.log):
		r.Violation = result.Violated(result.NoPanic, lastTime(r.log), "%s", panicLine.FindString(r.log))
	default:
		return nil, fmt.Errorf("the worker of seed %d has failed: %w\n%s", p.Seed, err, excerpt(r.log, lastTime(r.log)))
	}
	return r, nil
}

// twice runs a plan twice, and reports a violation of determinism if the hashes of the two runs differ. That violation replaces any
// violation that the first run found, because the first run is then not reproducible.
func (runOnce runner) twice(ctx context.Context, p plan.Plan) (*run, error) {
	first, err := runOnce(ctx, p)
	if err != nil {
		return nil, err
	}
	second, err := runOnce(ctx, p)
	if err != nil {
		return nil, err
	}
	if first.repeated = true; first.Hash != second.Hash {
		first.Violation = result.Violated(result.Deterministic, lastTime(commonLines(first.log, second.log)),
			"two runs have the hashes %016x and %016x, and their logs are equal up to here", first.Hash, second.Hash)
	}
	return first, nil
}
