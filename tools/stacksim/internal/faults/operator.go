package faults

import (
	"context"
	"errors"
	"time"

	"github.com/driftless-raft/driftless/internal/clientconn"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memhosts"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

var operatorHost = memhosts.Host(200)

const (
	// stepTimeout is the timeout for each step of an operator's command.
	stepTimeout = 10 * time.Second
	// commandFaultsMax is how many commands of one fault may be killed or stalled. The limit ensures that a retry finally succeeds.
	commandFaultsMax = 3
)

// A procedure is the body of one `driftless cluster` command.
type procedure func(context.Context, *operator.Session) error

func errorOf[T any](_ T, err error) error { return err }

func serversOf(machines ...*world.Machine) (servers []operator.Server) {
	for _, m := range machines {
		servers = append(servers, operator.Server{ID: m.ID, Address: m.Address()})
	}
	return servers
}

// target returns the connection settings with which the operator's commands address the given machines.
func (f *fault) target(machines []*world.Machine, cluster uint64) operator.Target {
	t := operator.Target{Name: "simulated", Cluster: cluster, TLS: f.operatorTLS, Proxy: clientconn.NoProxy}
	for _, m := range machines {
		t.Servers = append(t.Servers, m.Address())
	}
	return t
}

// lastTarget returns the settings that the operator has saved from earlier commands, or nil to simulate a machine without any.
func (f *fault) lastTarget(env environment.Environment) *operator.Target {
	if f.oneIn(2) {
		return nil
	}
	last := f.target(f.Members(), f.Cluster)
	last.Environment = env
	return &last
}

// command runs a procedure once against the current cluster.
func (f *fault) command(name string, do procedure) error {
	return f.commandAt(f.target(f.Members(), f.Cluster), name, do)
}

// retryCommand repeats a command until it succeeds.
func (f *fault) retryCommand(name string, do procedure) {
	f.Await(result.Recovers, "the command "+name, func() error { return f.command(name, do) })
}

// maybeRunSecondOperator sometimes has a second operator start a command just before the first operator does. The second command
// stalls partway, so that the results of its earlier checks are outdated when it continues.
func (f *fault) maybeRunSecondOperator(run func(*fault) error) {
	if f.overlap == overlapNone || f.Plan.Diagnose || !f.oneIn(3) {
		return
	}
	second := f.newFault(plan.Fault{Seed: f.random.Uint64()})
	second.isSecondOperator = true
	f.secondCommands++
	f.Result.Events["commands of a second operator"]++
	go func() {
		_ = run(second) // The command may fail, as long as it does no harm.
		f.secondCommands--
	}()
	time.Sleep(f.upTo(time.Millisecond, 100*time.Millisecond))
}

// planConcurrentProcedure sometimes has a second operator run an unrelated command, such as a backup, during the first operator's work.
func (f *fault) planConcurrentProcedure() {
	if f.overlap != overlapNonOperator || f.hasOtherProcedure || f.Kind == plan.UnrepairedDamage {
		return
	}
	f.maybeRunSecondOperator(func(second *fault) error {
		f.hasOtherProcedure, second.servers = true, []*world.Machine{plan.OneOf(second.random, f.Members()...)}
		plan.OneOf(second.random, second.transfer, second.snapshot, second.finalize, second.promote, second.backUpOnce)()
		return nil
	})
}

// awaitSecondOperators waits until all commands of a second operator have ended. Such a command may stall and take effect
// much later, so call this method before any action that the command could legitimately undo.
func (in *injector) awaitSecondOperators() {
	in.Await(result.Recovers, "the second operator", func() error {
		if in.secondCommands > 0 {
			return errors.New("a command does not end")
		}
		return nil
	})
}

// commandAt runs a procedure once, in a simulated process of its own, which may be killed or stalled partway.
func (f *fault) commandAt(target operator.Target, name string, do procedure) error {
	f.planConcurrentProcedure()
	process, network := &seeded.Process{}, f.Connect(operatorHost)
	process.AtSite = func(site *probe.Site, outcome *probe.Outcome) { f.AtSite(nil, site, outcome) }
	target.Environment = environment.Environment{FileSystem: f.operatorDisk.Mount(), Dialer: f.Dialer(network)}
	running, end := context.WithCancel(context.Background())
	defer end()
	f.planCommandFault(running, process, func() {
		network.Kill()
		end()
	})
	f.planPowerCut(running)
	f.isInCommand = true
	f.Logf("operator", "RUNS %s at %v", name, target.Servers)
	f.Result.Events["commands"]++
	process.Enter()
	session, err := operator.Open(target)
	if err == nil {
		ctx, steps, cancel := operator.WithStepTimeout(running, stepTimeout)
		session.Steps, session.Warn = steps, func(text string) { f.Logf("operator", "warning: %s", text) }
		session.Previous = f.lastTarget(target.Environment)
		err = do(ctx, session)
		cancel()
		session.Close()
	}
	seeded.Leave()
	f.isInCommand = false
	f.Logf("operator", "%s HAS ENDED: %v", name, err)
	return err
}

// planPowerCut sometimes schedules a power cut for one or all servers during a backup, a restore or a recovery.
func (f *fault) planPowerCut(running context.Context) {
	if f.Kind != plan.Backup && f.Kind != plan.Restore && f.Kind != plan.Recover || f.powerCuts == commandFaultsMax || f.oneIn(3) {
		return
	}
	f.powerCuts++
	watched, writes := plan.OneOf(f.random, f.Members()...), plan.OneOf(f.random, 0, f.random.IntN(15), f.random.IntN(60))
	hit, delay, lasts := plan.OneOf(f.random, []*world.Machine{watched}, f.Members()), f.upTo(30*time.Millisecond), f.upTo(time.Second)
	f.running.Go(func() {
		time.Sleep(delay)
		if watched.AwaitDiskWrites(writes, 5*time.Second); running.Err() == nil {
			f.Result.Events["power cuts during a backup, restore or recovery"]++
			defer doAll(hit, (*world.Machine).PowerOff)()
			f.AllowFailures(lasts)
			time.Sleep(lasts)
		}
	})
}

// planCommandFault sometimes arranges for a command to be killed or stalled. The trigger is a server's next milestone, a random
// site in the command's code, or a number of disk writes on a server.
func (f *fault) planCommandFault(running context.Context, process *seeded.Process, kill func()) {
	if !f.isSecondOperator && (f.commandFaults == commandFaultsMax || !f.oneIn(3) && !f.IsDrill) {
		return
	}
	f.commandFaults++
	stall, stalls := f.upTo(100*time.Millisecond, 4*time.Second, 8*time.Second), f.isSecondOperator || f.oneIn(3)
	happen := func() {
		if stalls {
			f.Logf("operator", "STALLS for %v", stall)
			f.AllowFailures(stall)
			process.Pause(stall)
			return
		}
		f.Logf("operator", "INTERRUPTED")
		f.Result.Events["commands interrupted"]++
		f.AllowFailures(0)
		go kill()
	}
	if f.oneIn(3) {
		f.atNextMilestone = func() {
			if running.Err() == nil {
				happen()
			}
		}
		return
	}
	if left := 1 + f.random.IntN(plan.OneOf(f.random, 100, 300, 1000, 4000)); f.oneIn(2) {
		process.AtEachSite = func() {
			if left--; left == 0 {
				happen()
			}
		}
		return
	}
	watched, writes := plan.OneOf(f.random, f.Machines...), plan.OneOf(f.random, 0, 1, 1+f.random.IntN(40))
	delay := f.upTo(time.Millisecond, 30*time.Millisecond, 300*time.Millisecond)
	go func() {
		if watched.AwaitDiskWrites(writes, 5*time.Second); seeded.Sleep(running, delay) {
			happen()
		}
	}()
}

// The following commands may fail, because they can overlap with other faults. They only have to do no harm.

func (f *fault) transfer() {
	to := f.servers[0].ID
	if f.servers[0] == f.Leader() {
		to = 0
	}
	_ = f.command("transfer", func(ctx context.Context, s *operator.Session) error {
		return errorOf(s.Transfer(ctx, to))
	})
}

func (f *fault) promote() {
	id := f.servers[0].ID
	_ = f.command("promote", func(ctx context.Context, s *operator.Session) error { return errorOf(s.Promote(ctx, id)) })
}

func (f *fault) snapshot() {
	_ = f.command("snapshot", func(ctx context.Context, s *operator.Session) error {
		return s.Snapshot(ctx, func(*operator.SnapshotResult) error { return nil })
	})
}

func (f *fault) finalize() {
	_ = f.command("finalize-upgrade", func(ctx context.Context, s *operator.Session) error {
		return errorOf(s.Finalize(ctx))
	})
}
