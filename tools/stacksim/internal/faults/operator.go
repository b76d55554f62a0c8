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
	// stepTimeout is the default of the commands.
	stepTimeout = 10 * time.Second
	// mishapsMax is how many commands of one fault may be interrupted or stalled, so that one gets through in the end.
	mishapsMax = 3
)

// A procedure is what one command does.
type procedure func(context.Context, *operator.Session) error

func errorOf[T any](_ T, err error) error { return err }

func serversOf(machines ...*world.Machine) (servers []operator.Server) {
	for _, m := range machines {
		servers = append(servers, operator.Server{ID: m.ID, Address: m.Address()})
	}
	return servers
}

// target returns the operator's context for some machines.
func (f *fault) target(machines []*world.Machine, cluster uint64) operator.Target {
	t := operator.Target{Name: "simulated", Cluster: cluster, TLS: f.operatorTLS, Proxy: clientconn.NoProxy}
	for _, m := range machines {
		t.Servers = append(t.Servers, m.Address())
	}
	return t
}

// lastTarget returns the context that the operator has used so far. Some operators work on a machine without one.
func (f *fault) lastTarget(env environment.Environment) *operator.Target {
	if f.oneIn(2) {
		return nil
	}
	last := f.target(f.Members(), f.Cluster)
	last.Environment = env
	return &last
}

// command runs a procedure once, for the present cluster.
func (f *fault) command(name string, do procedure) error {
	return f.commandAt(f.target(f.Members(), f.Cluster), name, do)
}

// insist repeats a command until it succeeds.
func (f *fault) insist(name string, do procedure) {
	f.Await(result.Recovers, "the command "+name, func() error { return f.command(name, do) })
}

// twin sometimes has a second operator run the same command, a little earlier. That one stalls on its way, and goes on
// when what it has checked is outdated.
func (f *fault) twin(run func(*fault) error) {
	if f.overlap == alone || f.Plan.Diagnose || !f.oneIn(3) {
		return
	}
	second := f.newFault(plan.Fault{Details: f.random.Uint64()})
	second.isTwin = true
	f.twins++
	f.Result.Events["commands of a second operator"]++
	go func() {
		_ = run(second) // It must only do no harm.
		f.twins--
	}()
	time.Sleep(f.upTo(time.Millisecond, 100*time.Millisecond))
}

// planCompany sometimes has a second operator run a procedure of another kind, beside one that repairs the cluster.
func (f *fault) planCompany() {
	if f.overlap != withOperator || f.hasCompany || f.Kind == plan.Neglect {
		return
	}
	f.twin(func(second *fault) error {
		f.hasCompany, second.servers = true, []*world.Machine{plan.OneOf(second.random, f.Members()...)}
		plan.OneOf(second.random, second.transfer, second.snapshot, second.finalize, second.promote, second.backUpOnce)()
		return nil
	})
}

// awaitTwins precedes what an operator may not do while an earlier command could still rightly undo it.
func (in *injector) awaitTwins() {
	in.Await(result.Recovers, "the second operator", func() error {
		if in.twins > 0 {
			return errors.New("a command does not end")
		}
		return nil
	})
}

// commandAt runs a procedure once, as a process of its own, which may be killed or stalled on its way.
func (f *fault) commandAt(target operator.Target, name string, do procedure) error {
	f.planCompany()
	process, network := &seeded.Process{}, f.Connect(operatorHost)
	process.AtSite = func(site *probe.Site, outcome *probe.Outcome) { f.AtSite(nil, site, outcome) }
	target.Environment = environment.Environment{FileSystem: f.operatorDisk.Mount(), Dialer: f.Dialer(network)}
	running, end := context.WithCancel(context.Background())
	defer end()
	f.planMishap(running, process, func() {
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

// planPowerCut cuts the power of one server or all at some point of a backup, a restore or a recovery.
func (f *fault) planPowerCut(running context.Context) {
	if f.Kind != plan.Backup && f.Kind != plan.Restore && f.Kind != plan.Recover || f.powerCuts == mishapsMax || f.oneIn(3) {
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
			f.Disturb(lasts)
			time.Sleep(lasts)
		}
	})
}

// planMishap has some commands killed or stalled: at a place in their code, or when they have had an effect on a server
// or a disk.
func (f *fault) planMishap(running context.Context, process *seeded.Process, kill func()) {
	if !f.isTwin && (f.mishaps == mishapsMax || !f.oneIn(3) && !f.IsDrill) {
		return
	}
	f.mishaps++
	stall, stalls := f.upTo(100*time.Millisecond, 4*time.Second, 8*time.Second), f.isTwin || f.oneIn(3)
	happen := func() {
		if stalls {
			f.Logf("operator", "STALLS for %v", stall)
			f.Disturb(stall)
			process.Pause(stall)
			return
		}
		f.Logf("operator", "INTERRUPTED")
		f.Result.Events["commands interrupted"]++
		f.Disturb(0)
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

// The commands that follow may fail, since they meet any other fault. They must only do no harm.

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
