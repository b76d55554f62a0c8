// Command worker runs one plan. It reads the plan from standard input and writes the result to standard output, both as JSON, and
// writes the merged log to standard error. It needs the patched Go runtime, so only tools/stacksim can build a working binary.
//
// Each run has a process of its own, because packages keep global state that would carry over to the next run.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/faults"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/workload"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// collectEvery is the virtual time between two garbage collections.
const collectEvery = 24 * time.Second

func main() {
	protobufSeed = 0
	var p plan.Plan
	if err := json.NewDecoder(os.Stdin).Decode(&p); err != nil {
		exit(err)
	}
	var w *world.World
	options := seeded.Options{
		Seed: rand.NewPCG(p.Seed, p.Schedule).Uint64(), DelayOneIn: p.Timing.DelayOneIn, DelayMax: p.Timing.DelayMax,
		Quiet:    func() bool { return w.Quiet },
		StallEnd: func() time.Time { return w.StallEnd },
		Spinning: func() {
			w.LogStacks()
			w.Fail(result.NoSpin, "goroutines keep running while no time passes: the log ends with their stacks")
		},
	}
	exit(seeded.Run(options, func() {
		w = world.New(p, os.Stderr, func(r *result.Result) { exit(json.NewEncoder(os.Stdout).Encode(r)) })
		probe.Invariant = w.Invariant
		run(w)
	}))
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "worker:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// run starts the clients, injects the plan's faults, and finally checks that everything shuts down without leaks.
func run(w *world.World) {
	ctx, stopCollecting := context.WithCancel(context.Background())
	go func() {
		for seeded.Sleep(ctx, collectEvery) {
			seeded.CollectGarbage()
		}
	}()
	go w.MonitorAvailability(ctx)
	stopForeignServer := w.StartForeignServer()
	stopBalancers := w.StartStreamBalancers()
	clients := workload.Start(w)

	faults.Run(w, clients)
	clients.Stop()
	stopBalancers()
	stopForeignServer()
	w.CheckIdle()
	stopCollecting()
	w.ShutDown()
	w.End()
}
