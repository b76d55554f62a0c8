package simulate

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/platform"
	"github.com/driftless-raft/driftless/internal/sim/explore"
	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/raft"
)

// ExploreCommand is `driftless explore`.
type ExploreCommand struct {
	Nodes      int  `default:"3" placeholder:"N" help:"Number of servers, 2 to 5 (default: ${default})."`
	Elections  int  `default:"2" placeholder:"E" help:"Maximum number of election timeouts (default: ${default})."`
	Proposals  int  `default:"1" placeholder:"P" help:"Maximum number of proposed commands (default: ${default})."`
	Heartbeats int  `default:"0" placeholder:"H" help:"Maximum number of heartbeats (default: ${default})."`
	Crashes    int  `default:"0" placeholder:"C" help:"Maximum number of crashes, each followed by a restart (default: ${default})."`
	Slow       int  `default:"-1" placeholder:"S" help:"Maximum number of steps whose writes are not durable immediately (default: 1 if there are crashes)."`
	Drops      int  `default:"0" placeholder:"D" help:"Maximum number of lost messages (default: ${default})."`
	Duplicates int  `default:"0" placeholder:"U" help:"Maximum number of duplicated messages (default: ${default}). A duplicate can arrive at any later time."`
	Reorder    int  `default:"0" placeholder:"R" help:"Maximum number of messages delivered out of order (default: ${default})."`
	Hints      int  `default:"0" placeholder:"G" help:"Maximum number of hints that tell a follower, rightly or wrongly, that its leader is gone (default: ${default})."`
	Membership bool `help:"Include one membership change, to any set of voters."`
	Snapshot   bool `help:"Include one snapshot, taken by any server."`
	Symmetry   bool `default:"true" negatable:"" help:"Treat states as equal if they differ only in server IDs (default: on where sound). It is off with --membership or --hints, and when slow writes are combined with --heartbeats."`

	Strategy string `default:"bfs" enum:"bfs,random,swarm,pct,coverage" help:"Search strategy: exhaustive and breadth-first (default: ${default}), or a random walk with random, swarm, pct or coverage."`
	Seed     uint64 `default:"1" help:"Seed for random walks (default: ${default})."`
	Steps    int    `default:"300" help:"Maximum number of steps in a random walk (default: ${default})."`
	Walks    uint64 `default:"0" help:"Number of random walks; 0 sets no limit (default: ${default})."`

	TimeLimit   time.Duration `default:"0" help:"Time limit, such as 15m, or 0 for none (default: ${default})."`
	MemoryLimit float64       `default:"8" placeholder:"GIB" help:"Memory limit in GiB, or with a unit as in 500MiB (default: ${default}). The search stops at 75% of the limit. 0 means no limit."`
	JSON        bool          `help:"Print one JSON object instead of a summary."`
}

// Help returns the long description for `driftless explore --help`.
func (ExploreCommand) Help() string {
	return `Every step runs the real Raft core and its driver. Messages arrive in order unless you set --duplicates or
--reorder, and any timer can fire at any time.

Exit codes: 0 all invariants held in the visited states, 1 an invariant was violated, 2 bad usage,
3 the result could not be written, 130 interrupted.`
}

// Validate is called by kong.
func (c *ExploreCommand) Validate() error {
	switch {
	case c.TimeLimit < 0:
		return fmt.Errorf("--time-limit is %v, but can't be negative", c.TimeLimit)
	case c.MemoryLimit < 0 || c.MemoryLimit > memoryMax:
		return fmt.Errorf("--memory-limit is %v, but must be from 0 to %d", c.MemoryLimit, memoryMax)
	}
	return nil
}

// memoryMax is the largest memory limit, in GiB.
const memoryMax = 1 << 20

// options converts the flags.
func (c *ExploreCommand) options() *explore.Options {
	o := &explore.Options{
		Nodes: c.Nodes, Elections: c.Elections, Proposals: c.Proposals, Heartbeats: c.Heartbeats,
		Crashes: c.Crashes, Slow: c.Slow, Drops: c.Drops, Duplicates: c.Duplicates, Reorders: c.Reorder,
		Strategy: explore.Strategy(c.Strategy), Seed: c.Seed, StepsMax: c.Steps, Walks: c.Walks,
		Hints: c.Hints, Time: c.TimeLimit, Memory: uint64(c.MemoryLimit * (1 << 30)),
	}
	if c.Slow < 0 {
		o.Slow = min(c.Crashes, 1)
	}
	if c.Membership {
		o.Changes = 1
	}
	if c.Snapshot {
		o.Snapshots = 1
	}
	o.Symmetry = c.Symmetry && o.Symmetric()
	return o
}

// Run explores.
func (c *ExploreCommand) Run(s cli.Streams) error {
	interrupted, stop := s.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	o := c.options()
	if o.Memory > 0 {
		// Tables grow by doubling: collect the old ones before the limit is reached.
		defer debug.SetMemoryLimit(debug.SetMemoryLimit(int64(o.Memory)))
	}
	counter := newStateCounter(s.ErrFile())
	watch := stopwatch{start: time.Now(), cpu: platform.CPUTime()}
	result, err := explore.Run(interrupted, o, counter.show)
	counter.clear()
	if err != nil {
		fmt.Fprintf(s.Err, "driftless explore: %v\n", err)
		return cli.ExitError(cli.ExitUsage)
	}
	r := newExploration(result, watch)
	out := bufio.NewWriter(s.Out)
	if err := cli.ShowAndFlush(out, c.JSON, r); err != nil {
		return err
	}
	switch {
	case r.Violations > 0:
		return cli.ExitError(cli.ExitFailed)
	case r.Limit == "interrupted":
		return cli.ExitError(cli.ExitInterrupted)
	}
	return nil
}

// An exploreResult is the output of `explore`.
type exploreResult struct {
	Distinct      uint64   `json:"distinct"`        // distinct states visited
	Generated     uint64   `json:"generated"`       // steps that were made
	Depth         int      `json:"depth"`           // most steps from the initial state
	Seconds       float64  `json:"seconds"`         // wall-clock time
	CPUSeconds    float64  `json:"cpu_seconds"`     // CPU time
	BytesPerState float64  `json:"bytes_per_state"` // memory used per state
	Violations    int      `json:"violations"`      // 1 if an invariant was violated
	Path          []string `json:"path"`            // the steps that lead to the violation

	Rule         string `json:"rule,omitempty"`  // the violated invariant
	What         string `json:"what,omitempty"`  // how the failure showed
	Complete     bool   `json:"complete"`        // all states were visited
	Limit        string `json:"limit,omitempty"` // time, memory or interrupted: what ended it
	Walks        uint64 `json:"walks,omitempty"` // random walks that were made
	ServerStates uint64 `json:"server_states"`   // states of a single server
	Core         string `json:"core"`            // the fingerprint of the Raft core
}

func newExploration(result *explore.Result, watch stopwatch) *exploreResult {
	r := &exploreResult{
		Distinct: result.Distinct, Generated: result.Generated, Depth: result.Depth,
		Seconds:       time.Since(watch.start).Seconds(),
		CPUSeconds:    (platform.CPUTime() - watch.cpu).Seconds(),
		BytesPerState: float64(result.Bytes) / float64(max(result.Distinct, 1)),
		Path:          []string{},
		Limit:         result.Limit,
		Walks:         result.Walks,
		ServerStates:  result.Servers,
		Core:          raft.Fingerprint,
	}
	if v := result.Violation; v != nil {
		r.Violations, r.Path, r.Rule, r.What = 1, v.Path, v.Rule, v.What
	}
	r.Complete = r.Violations == 0 && r.Limit == "" && r.Walks == 0
	return r
}

// WriteText writes the result for people.
func (r *exploreResult) WriteText(out io.Writer) {
	verdict := "all invariants hold in all of them"
	switch {
	case r.Violations > 0:
		verdict = r.Rule + " is BROKEN"
	case r.Limit != "":
		verdict = "all invariants hold in these; ended by the limit of " + r.Limit
	case r.Walks > 0:
		verdict = fmt.Sprintf("all invariants hold in these, visited in %s", wording.Plural(r.Walks, "walk"))
	}
	fmt.Fprintf(out, "%s: %s\n\n", wording.Plural(r.Distinct, "state"), verdict)
	fmt.Fprintf(out, "  %s made, up to %d from the initial state; %s of a single server\n",
		wording.Plural(r.Generated, "step"), r.Depth, wording.Plural(r.ServerStates, "state"))
	fmt.Fprintf(out, "  %.1f s of CPU time, %.1f s elapsed; %.0f bytes per state; core %s\n", r.CPUSeconds, r.Seconds, r.BytesPerState, r.Core)
	if r.Violations == 0 {
		return
	}
	fmt.Fprintf(out, "\n%s\n\n", r.What)
	for i, step := range r.Path {
		fmt.Fprintf(out, "%4d  %s\n", i+1, step)
	}
}

// A stateCounter shows the number of states so far on a terminal, and nothing elsewhere.
type stateCounter struct {
	terminal *os.File
	last     time.Time
}

func newStateCounter(terminal *os.File) *stateCounter {
	if !cli.IsTerminal(terminal) {
		terminal = nil
	}
	return &stateCounter{terminal: terminal, last: time.Now()}
}

func (c *stateCounter) show(distinct, generated uint64, depth int) {
	if c.terminal == nil || time.Since(c.last) < time.Second/5 {
		return
	}
	c.last = time.Now()
	fmt.Fprintf(c.terminal, "\r\x1b[K%s, %s made, depth %d", wording.Plural(distinct, "state"),
		wording.Plural(generated, "step"), depth)
}

func (c *stateCounter) clear() {
	if c.terminal != nil {
		fmt.Fprint(c.terminal, "\r\x1b[K")
	}
}
