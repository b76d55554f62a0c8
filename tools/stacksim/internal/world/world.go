// Package world has the machines of a run: each with a disk, a clock, a place in the network, and a real service that
// is started again whenever it ends. It also keeps the run's log, hash and result.
//
// Invariants:
//
//   - It runs within seeded.Run, and so needs no locks.
//   - Nothing reaches a real file or socket. Addresses are those reserved for documentation.
//   - From the instant at which a process is killed, nothing that it sends, writes or logs counts.
//   - Looking at a run does not change it: the log is always written, if only to be hashed.
package world

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/certificate"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
)

// A World is all that one run has.
type World struct {
	Prospect

	databases []databaseImage

	Plan    plan.Plan
	Network *memnet.Network
	Model   *model.Model
	Result  result.Result
	// Machines are those of the first members, and a spare one.
	Machines []*Machine
	// Cluster is the number of the present cluster, or 0 until that has been healthy.
	Cluster uint64
	// Reached is called at each milestone of a server, and must not wait.
	Reached func(*Machine, plan.Milestone)
	// AtSite is called where a fault may begin. The machine is nil in a client's process.
	AtSite func(*Machine, *probe.Site, *probe.Outcome)
	// StallEnd is when the last goroutine that is held at a site continues.
	StallEnd time.Time
	// Troubles counts the faults that are under way.
	Troubles int
	// UnguardedUntil is up to when an empty server without access rules has run, which tells anybody about itself.
	UnguardedUntil time.Duration
	// Quiet says that requests must be prompt. Stalled is for how long goroutines have been held at sites, in all.
	Quiet   bool
	Stalled time.Duration
	// StrangerUntil is when another cluster has last answered at the address of a member.
	StrangerUntil time.Duration
	// CostlyUntil is when custom machines give up their costly questions.
	CostlyUntil time.Time
	// CostlyQueries counts how often machines have worked on such questions.
	CostlyQueries int
	// LookupTime is how long any party needs to resolve a name.
	LookupTime time.Duration

	begun          time.Time
	disturbedUntil time.Time
	troubledAt     time.Duration           // when a request last had a reason to fail
	balancers      map[plan.Entry]*Machine // where each sticky balancer has last led
	log            io.Writer
	end            func(*result.Result)
	authority      *certificate.Authority // nil without TLS
	mustClose      []*memnet.Process
	disks          int  // that have been wiped
	choosesCopy    bool // It is still open whose existing data the cluster begins with.
	copiedFor      int  // is the generation of the last cluster that was given the existing data.
	ending         bool // the servers are being stopped for good
}

// New returns a world whose machines are all spare. The function gets the result, and must not return.
func New(p plan.Plan, log io.Writer, end func(*result.Result)) *World {
	w := &World{Plan: p, Network: memnet.New(), begun: time.Now(), log: log, end: end}
	w.Result.Events, w.Result.Exemptions, w.Result.Evaluations = result.Counts{}, result.Counts{}, result.Counts{}
	w.balancers = map[plan.Entry]*Machine{}
	w.Model = model.New(w, w.modelSettings())
	w.AtSite = func(*Machine, *probe.Site, *probe.Outcome) {}
	w.Network.MaxSilence = maxSilence
	w.Network.Latency = func(_, to string, data []byte) time.Duration {
		w.hash([]byte(to))
		w.hash(data)
		return latency(p.Timing.Network)
	}
	if p.Cluster.TLS || p.Cluster.Access {
		w.authority = Must(certificate.NewAuthority("stacksim"))
	}
	for id := range raft.ID(p.Cluster.Servers + 1) {
		name := fmt.Sprint("machine-", uint32(id+1))
		w.Machines = append(w.Machines, w.newMachine(name, memhosts.Host(id+1), memhosts.Host(id+101)))
		w.Machines[id].Held = p.Cluster.Held>>id&1 == 1
	}
	if p.Cluster.ExistingData != plan.NoCopies {
		w.CopyExistingData()
	}
	if p.Cluster.Access {
		w.installFirstRules()
	}
	return w
}

// Must returns a value, for calls that fail only if the simulator itself is wrong.
func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// maxSilence returns when the system gives up a connection: soon if it leads to a peer, and else by Go's keep-alive.
func maxSilence(remote string) time.Duration {
	if strings.HasSuffix(remote, peerPort) {
		return environment.MaxPeerSilence
	}
	return 150 * time.Second
}

// latency is mostly below the usual one, and now and then ten times as long.
func latency(usual time.Duration) time.Duration {
	if rand.N(100) == 0 {
		usual *= 10
	}
	return 1 + rand.N(usual)
}

// Now returns the time since the run began.
func (w *World) Now() time.Duration { return time.Since(w.begun) }

// Addresses returns the client addresses of the first members, which are those that clients are given.
func (w *World) Addresses() (addresses []string) {
	for _, m := range w.Machines[:w.Plan.Cluster.Servers] {
		addresses = append(addresses, m.Address())
	}
	return addresses
}

// Members returns the machines that the operator means to be in the cluster.
func (w *World) Members() []*Machine {
	return slices.DeleteFunc(slices.Clone(w.Machines), func(m *Machine) bool { return m.ID == 0 })
}

// Spare returns a machine that is no member.
func (w *World) Spare() *Machine {
	return w.Machines[slices.IndexFunc(w.Machines, func(m *Machine) bool { return m.ID == 0 })]
}

// Fail ends the run with a violation.
func (w *World) Fail(rule result.Rule, format string, values ...any) {
	seeded.Leave()
	w.Result.Violation = result.Violated(rule, w.Now(), format, values...)
	w.End()
}

// Evaluate counts that some rules are put to the test.
func (w *World) Evaluate(rules ...result.Rule) {
	for _, rule := range rules {
		w.Result.Evaluations[string(rule)]++
	}
}

// Invariant is [probe.Invariant].
func (w *World) Invariant(holds bool, statement string) {
	w.Evaluate(result.Invariants)
	if !holds {
		w.Fail(result.Invariants, "it is not true that %s", statement)
	}
}

// Exempt counts the use of an exemption.
func (w *World) Exempt(exemption result.Exemption) { w.Result.Exemptions[string(exemption)]++ }

// End ends the run.
func (w *World) End() {
	seeded.Leave()
	r := &w.Result
	r.Simulated, r.Guards = cmp.Or(r.Simulated, w.Now()), seeded.Guards()
	w.end(r)
}

// RecoveryTime is how long after the last fault anything may take.
const RecoveryTime = 45 * time.Second

// Disturb says that a fault will last for some time, during which nothing needs to succeed.
func (w *World) Disturb(duration time.Duration) {
	if until := time.Now().Add(duration); until.After(w.disturbedUntil) {
		w.disturbedUntil = until
	}
}

// Await repeats an attempt until it succeeds. The run fails if it still does not when it has had RecoveryTime.
func (w *World) Await(rule result.Rule, what string, attempt func() error) {
	w.Evaluate(rule)
	for begun := time.Now(); ; time.Sleep(min(50*time.Millisecond+time.Since(begun)/8, time.Second)) {
		err := attempt()
		if err == nil {
			return
		}
		if min(time.Since(begun), time.Since(w.disturbedUntil), w.Now()-w.excusedAt) > RecoveryTime {
			w.Fail(rule, "waited in vain for %s, since %v: %v", what, begun.Sub(w.begun), err)
		}
	}
}
