// Command trial is the harness as one program, to be built with a bug in it: it runs
// the simulator, the contract's scenarios and the explorer until an oracle notices,
// or the processor time it is given is used up. It writes what it found as JSON, one
// finding a line, and ends with a line about the whole.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"os"
	"runtime"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/contract"
	"github.com/driftless-raft/driftless/internal/cputime"
	"github.com/driftless-raft/driftless/sim"
	"github.com/driftless-raft/driftless/sim/explore"
)

// A finding is what an oracle has noticed, or, at the end, what was tried.
type finding struct {
	Oracle     string  `json:"oracle,omitempty"`
	Rule       string  `json:"rule,omitempty"` // of the oracle, by its short name
	What       string  `json:"what,omitempty"`
	Seed       uint64  `json:"seed,omitempty"`         // of the simulator
	Seeds      uint64  `json:"seeds"`                  // run so far
	CPUSeconds float64 `json:"cpu_seconds"`            // so far
	Steps      int     `json:"shrunk_steps,omitempty"` // at the end: that show the failure that counts
	Over       bool    `json:"over,omitempty"`         // nothing follows

	result *sim.Result // of the simulator, to be shrunk
}

// A trial is the search for one bug.
type trial struct {
	budget   time.Duration
	outcomes bool
	wanted   []string // rules of which one must be found, or any
	grace    time.Duration
	only     uint64        // run this seed and nothing else
	skip     []uint64      // seeds that also fail without the bug
	shrink   time.Duration // how long a failure may be shrunk
	baseline bool          // leave the simulator's seeds out

	lock   sync.Mutex
	seeds  uint64
	found  time.Duration // when something was found first, or 0
	over   bool
	rules  []string
	failed *sim.Result  // the run that shows the finding that counts, or nil
	active atomic.Int64 // the processor time when the present piece of work began
}

func main() {
	runtime.GOMAXPROCS(1)
	t := &trial{}
	wanted := ""
	flag.DurationVar(&t.budget, "budget", time.Minute, "processor time")
	flag.DurationVar(&t.grace, "grace", 5*time.Second, "CPU time to keep looking for a wanted rule after another has failed")
	flag.BoolVar(&t.outcomes, "outcomes", false, "judge by outcomes alone")
	flag.StringVar(&wanted, "wanted", "", "rules of which one is to be found, separated by commas; any if there are none")
	flag.Uint64Var(&t.only, "seed", 0, "run this seed of the simulator and nothing else")
	flag.DurationVar(&t.shrink, "shrink", 0, "how long to shrink the failure, beside the budget; 0: it is not")
	flag.BoolVar(&t.baseline, "baseline", false, "only scenarios and exploration, and everything they find")
	flag.Func("skip", "a seed to ignore because it also fails without the bug", func(text string) error {
		seed, err := strconv.ParseUint(text, 10, 64)
		t.skip = append(t.skip, seed)
		return err
	})
	flag.Parse()
	if wanted != "" {
		t.wanted = strings.Split(wanted, ",")
	}
	go t.watchdog()
	t.run()
	t.end()
}

// run tries one part of the harness after the other: the simulator first, which finds
// most, then what looks at other situations, then the simulator for the rest.
func (t *trial) run() {
	if t.only != 0 {
		t.simulate(t.only, t.only, t.budget)
		return
	}
	if t.baseline {
		t.wanted, t.grace = []string{}, t.budget
		t.runScenarios()
		t.explore()
		return
	}
	t.simulate(1, 0, t.budget/4)
	if !t.outcomes {
		t.runScenarios()
		t.explore()
	}
	t.simulate(t.seeds+1, 0, t.budget)
}

// done reports whether nothing more is to be tried.
func (t *trial) done(budget time.Duration) bool {
	t.lock.Lock()
	defer t.lock.Unlock()
	now := cputime.Used()
	return t.over || now >= budget || t.found != 0 && now >= t.found+t.grace
}

// report writes a finding, and ends the trial if it is one that is wanted.
func (t *trial) report(f finding) {
	t.lock.Lock()
	defer t.lock.Unlock()
	if slices.Contains(t.rules, f.Rule) || t.over {
		return
	}
	t.rules = append(t.rules, f.Rule)
	now := cputime.Used()
	if t.found == 0 {
		t.found = now
	}
	t.over = t.wanted == nil || slices.Contains(t.wanted, f.Rule)
	f.Seeds, f.CPUSeconds = t.seeds, now.Seconds()
	write(&f)
	if t.over || len(t.rules) == 1 {
		t.failed = f.result
	}
}

// end writes the last line.
func (t *trial) end() {
	t.lock.Lock()
	defer t.lock.Unlock()
	f := finding{Seeds: t.seeds, CPUSeconds: cputime.Used().Seconds(), Over: true}
	if t.failed != nil && t.shrink > 0 {
		if shrunk, err := sim.Shrink(context.Background(), t.failed, t.shrink); err == nil && len(shrunk.Actions) > 0 {
			f.Steps = shrunk.Steps
		}
	}
	write(&f)
}

func write(f *finding) {
	line, err := json.Marshal(f)
	if err != nil {
		panic(err) // a finding holds nothing that JSON can't
	}
	fmt.Printf("%s\n", line)
}

// resetWatchdog marks the start of a piece of work that takes under a second.
func (t *trial) resetWatchdog() { t.active.Store(int64(cputime.Used())) }

const (
	// stuckAfter is more processor time than any piece of work takes: it takes
	// milliseconds.
	stuckAfter = 4 * time.Second
	memoryMax  = 2 << 30
)

// watchdog ends a trial that makes no progress. An endless loop counts as an outcome,
// because the process stops serving.
func (t *trial) watchdog() {
	memory := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	for {
		time.Sleep(time.Second / 4)
		metrics.Read(memory)
		began := t.active.Load()
		switch {
		case memory[0].Value.Uint64() > memoryMax:
			t.stuck("memory is used without end")
		case began != 0 && cputime.Used()-time.Duration(began) > stuckAfter:
			t.stuck("a piece of work that takes milliseconds does not end")
		}
	}
}

func (t *trial) stuck(what string) {
	t.lock.Lock()
	t.seeds++
	t.lock.Unlock()
	t.report(finding{Oracle: "hang", Rule: "hang", What: what, Seed: t.seeds})
	t.shrink = 0
	t.end()
	os.Exit(0)
}

// simulate runs seeds of the simulator from one on; up to another, if that is not 0.
func (t *trial) simulate(first, last uint64, budget time.Duration) {
	if last == 0 {
		last = math.MaxUint64 - 1
	}
	if t.done(budget) {
		return
	}
	t.resetWatchdog()
	sim.Sweep(context.Background(), first, last, t.expand, func(r *sim.Result) bool {
		t.resetWatchdog()
		t.lock.Lock()
		t.seeds++
		t.lock.Unlock()
		if f := r.Failure; f != nil && !slices.Contains(t.skip, r.Seed) {
			failed := *r
			t.report(finding{Oracle: f.Rule, Rule: f.Rule, What: f.What, Seed: r.Seed, result: &failed})
		}
		return !t.done(budget)
	})
	t.active.Store(0)
}

func (t *trial) expand(seed uint64) sim.Options {
	options := sim.OptionsFromSeed(seed, 0)
	options.Outcomes = t.outcomes
	return options
}

// runScenarios performs the contract's scenarios on both stores.
func (t *trial) runScenarios() {
	for seed := uint64(1); seed <= 2; seed++ {
		for _, store := range []sim.StoreKind{sim.BlockStore, sim.QueueStore} {
			for _, scenario := range contract.Scenarios() {
				if t.done(t.budget) {
					return
				}
				t.runScenario(sim.Runner{Store: store, Seed: seed}, &scenario)
			}
		}
	}
}

// runScenario runs one scenario. If a simulator oracle ended it, the finding names that
// oracle.
func (t *trial) runScenario(r sim.Runner, scenario *contract.Scenario) {
	if scenario.Missing(r) != "" {
		return
	}
	t.resetWatchdog()
	err := contract.Check(r, scenario)
	t.active.Store(0)
	if err == nil {
		return
	}
	f := finding{Oracle: "contract:" + scenario.Name, Rule: "contract", What: err.Error()}
	if _, rule, found := strings.Cut(err.Error(), "the oracle "); found {
		f.Rule, _, _ = strings.Cut(rule, ":")
		f.Oracle += ":" + f.Rule
	}
	t.report(f)
}

// explore walks the states of three servers.
func (t *trial) explore() {
	for _, o := range []explore.Options{
		{Elections: 2, Proposals: 1},
		{Elections: 3},
		{Elections: 2, Proposals: 1, Crashes: 1, Slow: 1},
		{Elections: 2, Proposals: 1, Duplicates: 1},
		{Elections: 2, Proposals: 1, Heartbeats: 1, Drops: 1},
		{Elections: 3, Proposals: 2, Crashes: 2, Slow: 1, Drops: 1, Duplicates: 1, Changes: 1, Snapshots: 1, Strategy: explore.Swarm, StepsMax: 200},
	} {
		if t.done(t.budget) {
			return
		}
		o.Nodes, o.Seed, o.Memory = 3, 1, memoryMax/2
		o.Time = max(t.budget/20, time.Second)
		t.resetWatchdog()
		result, err := explore.Run(context.Background(), &o, func(uint64, uint64, int) { t.resetWatchdog() })
		t.active.Store(0)
		if err == nil && result.Violation != nil {
			v := result.Violation
			t.report(finding{Oracle: "explore:" + v.Rule, Rule: v.Rule, What: v.What})
		}
	}
}
