// Package world simulates the machines of a run. Each machine has a disk, a clock, a network address, and a real service that is
// restarted after it fails. The package also keeps the run's log, hash and result.
//
// A hardship is a persistent fault, such as a server that stays down, which lasts until the simulator repairs it. All other faults
// are called transient. A site is an injection point in the product's code, at which a goroutine can be stalled.
//
// Invariants:
//
//   - All code runs within seeded.Run, and therefore needs no locks.
//   - The servers and clients use no real file or socket, because their disks and the network are simulated in memory.
//   - From the instant at which a process is killed, whatever it sends, writes or logs is discarded.
//   - Printing the log does not change a run, because the log is always written and hashed.
package world

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/certificate"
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

// A World holds the whole state of one run: the machines, the network, the model and the result.
type World struct {
	ClusterHardships

	databases []databaseImage

	Plan    plan.Plan
	Network *memnet.Network
	Model   *model.Model
	Result  result.Result
	// Machines has one machine for each initial member, followed by one machine that starts as a spare.
	Machines []*Machine
	// Cluster is the ID of the current cluster, or 0 while that cluster is still being created.
	Cluster uint64
	// AtMilestone is called when a server reaches a milestone, such as winning an election. It must not block.
	AtMilestone func(*Machine, plan.Milestone)
	// AtSite is called at injection points in the product's code, and may stall the calling goroutine or start a fault. The machine
	// is nil in a client's or an operator's process.
	AtSite func(*Machine, *probe.Site, *probe.Outcome)
	// StallEnd is the time at which the last stall of a goroutine at an injection point ends.
	StallEnd time.Time
	// ActiveFaults counts the faults in progress. It is reset to 0 for the duration of a test of a fault-free cluster.
	ActiveFaults int
	// NoAccessRulesUntil is the last time at which a new server ran without access rules, and so showed its status to any client.
	// It is math.MaxInt64 while such a server may be running.
	NoAccessRulesUntil time.Duration
	// Quiet is set while requests must be served promptly, and disables the random delays of goroutines. Stalled is the total
	// duration of the short stalls at injection points, which the checks of promptness subtract from the elapsed time.
	Quiet   bool
	Stalled time.Duration
	// ForeignServerUntil is the last time at which a server of another cluster ran at a member's address, or math.MaxInt64 while it runs.
	ForeignServerUntil time.Duration
	// SlowQueriesUntil is the time after which custom state machines no longer spend time on slow queries (see [SlowQueryKey]).
	SlowQueriesUntil time.Time
	// SlowQueries counts the slow queries that custom state machines have started to execute.
	SlowQueries int
	// LookupTime is the duration of a DNS lookup, for servers and clients alike.
	LookupTime time.Duration

	begun                time.Time
	failuresAllowedUntil time.Time
	delaysAllowedUntil   time.Duration           // Until this time, requests had a reason to fail or to be slow.
	balancers            map[plan.Entry]*Machine // balancers has the machine that each load balancer chose last.
	log                  io.Writer
	end                  func(*result.Result)
	authority            *certificate.Authority // authority is the CA, or nil if the plan uses no certificates.
	mustClose            []*memnet.Process
	wipes                int  // wipes counts the disk wipes, and provides the new Machine.disk of a wiped disk.
	ending               bool // ending is set once the final shutdown has begun.
}

// New returns a world in which no server runs yet. When the run ends, end is called with the result, and must not return.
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
		w.Machines[id].RunsOldBinary = p.Cluster.OldBinaries>>id&1 == 1
	}
	if p.Cluster.ExistingData != plan.NoCopies {
		w.CopyExistingData()
	}
	if p.Cluster.Access {
		w.installFirstRules()
	}
	return w
}

// Must returns value, or panics if err is not nil. It is for calls that can fail only if the simulator itself has a bug.
func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// maxSilence returns how long the simulated kernel keeps a silent connection open. Connections to peers have a short timeout, and
// all others time out through Go's default TCP keep-alive.
func maxSilence(remote string) time.Duration {
	if strings.HasSuffix(remote, peerPort) {
		return environment.MaxPeerSilence
	}
	return 150 * time.Second
}

// latency returns a random duration of up to usual. In one call out of 100, the limit is ten times as high.
func latency(usual time.Duration) time.Duration {
	if rand.N(100) == 0 {
		usual *= 10
	}
	return 1 + rand.N(usual)
}

// Now returns the time since the run began.
func (w *World) Now() time.Duration { return time.Since(w.begun) }

// Addresses returns the addresses at which the machines of the initial members serve clients.
func (w *World) Addresses() (addresses []string) {
	for _, m := range w.Machines[:w.Plan.Cluster.Servers] {
		addresses = append(addresses, m.Address())
	}
	return addresses
}

// Members returns the machines that the operator intends to be members, whether or not their servers have joined yet.
func (w *World) Members() []*Machine {
	return slices.DeleteFunc(slices.Clone(w.Machines), func(m *Machine) bool { return m.ID == 0 })
}

// Spare returns a machine that is not a member.
func (w *World) Spare() *Machine {
	return w.Machines[slices.IndexFunc(w.Machines, func(m *Machine) bool { return m.ID == 0 })]
}

// Fail ends the run with a violation.
func (w *World) Fail(rule result.Rule, format string, values ...any) {
	seeded.Leave()
	w.Result.Violation = result.Violated(rule, w.Now(), format, values...)
	w.End()
}

// Evaluate records that the given invariants are being checked, so that the summary can list invariants that no seed has checked.
// Call Evaluate only where the check could fail.
func (w *World) Evaluate(rules ...result.Rule) {
	for _, rule := range rules {
		w.Result.Evaluations[string(rule)]++
	}
}

// Invariant implements [probe.Invariant]. It fails the run if one of the product's internal invariants does not hold.
func (w *World) Invariant(holds bool, statement string) {
	w.Evaluate(result.Invariants)
	if !holds {
		w.Fail(result.Invariants, "it is not true that %s", statement)
	}
}

// Exempt records that an invariant was not enforced, because the given documented exception applied.
func (w *World) Exempt(exemption result.Exemption) { w.Result.Exemptions[string(exemption)]++ }

// End completes the result, and passes it to the function that was given to [New]. It does not return.
func (w *World) End() {
	seeded.Leave()
	r := &w.Result
	r.Simulated, r.Coverage = cmp.Or(r.Simulated, w.Now()), seeded.Coverage()
	w.end(r)
}

// RecoveryTime is how long [World.Await] waits, after the last fault, for a condition such as a healthy cluster.
const RecoveryTime = 45 * time.Second

// AllowFailures records that a fault will last for the given duration, during which no request has to succeed.
func (w *World) AllowFailures(duration time.Duration) {
	if until := time.Now().Add(duration); until.After(w.failuresAllowedUntil) {
		w.failuresAllowedUntil = until
	}
}

// Await repeats an attempt until it succeeds. The run fails if the attempt keeps failing for RecoveryTime, counted from the latest
// of the first attempt, the end of the last [World.AllowFailures], and the last [World.RestartAwaitTimeout].
func (w *World) Await(rule result.Rule, what string, attempt func() error) {
	w.Evaluate(rule)
	for begun := time.Now(); ; time.Sleep(min(50*time.Millisecond+time.Since(begun)/8, time.Second)) {
		err := attempt()
		if err == nil {
			return
		}
		if min(time.Since(begun), time.Since(w.failuresAllowedUntil), w.Now()-w.timeoutRestartedAt) > RecoveryTime {
			w.Fail(rule, "waited in vain for %s, since %v: %v", what, begun.Sub(w.begun), err)
		}
	}
}
