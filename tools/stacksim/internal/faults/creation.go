package faults

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// A creation is a command that makes a cluster of empty servers.
type creation struct {
	name      string
	begins    model.Origin
	keyByKey  bool
	continues bool // wherever it was interrupted
	do        func(context.Context, *operator.Session, []operator.Server) error
}

var (
	plainBootstrap = creation{
		name: "bootstrap",
		do: func(ctx context.Context, s *operator.Session, servers []operator.Server) error {
			return errorOf(s.Bootstrap(ctx, servers))
		},
	}
	bootScript = creation{
		name: "bootstrap --once",
		do: func(ctx context.Context, s *operator.Session, servers []operator.Server) error {
			return errorOf(s.BootstrapOnce(ctx, "simulated", servers))
		},
	}
)

// attempt runs a creation once, with some machines.
func (f *fault) attempt(c creation, machines []*world.Machine) error {
	return f.commandAt(f.target(machines, 0), c.name, func(ctx context.Context, s *operator.Session) error {
		return c.do(ctx, s, serversOf(machines...))
	})
}

// bootstrap creates an empty cluster, unless the servers do.
func (f *fault) bootstrap() {
	switch {
	case f.Plan.Cluster.AutoJoin:
	case f.Plan.Cluster.ExistingData == plan.OneCopy && f.Model.Generation() == 0:
		f.startAlone()
	default:
		f.create(plan.OneOf(f.random, plainBootstrap, bootScript))
	}
}

// startAlone creates a cluster of the only server that has the existing data, and adds the empty ones.
func (f *fault) startAlone() {
	first, others := f.Members()[:1], f.Members()[1:]
	f.Result.Events["clusters that started alone"]++
	f.Await(result.Recovers, "a cluster of one", func() error {
		if now, _ := first[0].Status(); len(now.GetMembers()) > 0 {
			f.Cluster = now.GetCluster()
			return nil
		}
		return cmp.Or(f.attempt(plainBootstrap, first), errors.New("it was only just created"))
	})
	for _, m := range others {
		f.add(m)
	}
}

// create repeats a creation until there is a cluster, and has the servers join that it has left out.
func (f *fault) create(c creation) {
	f.twin(func(second *fault) error { return second.attempt(c, f.Members()) })
	failures := 0
	f.Await(result.Recovers, "the command "+c.name, func() error {
		err := f.attempt(c, f.Members())
		if err == nil {
			return nil
		}
		if failures++; failures == 1 { // the first thing to try is the same command again
			return err
		}
		switch f.progress() {
		case serving:
			return nil
		case stuck:
			if c.continues {
				break
			}
			f.loseCluster(func() model.Origin { return c.begins })
		}
		return err
	})
	for _, m := range f.Members() {
		var now *api.StatusResponse
		f.Await(result.Recovers, "the status of "+m.Name, func() (err error) {
			now, err = m.Status()
			return err
		})
		if !slices.ContainsFunc(now.GetMembers(), func(one *api.Member) bool {
			return one.GetIncarnation() == now.GetIncarnation() && one.GetPart() == api.Member_VOTER
		}) {
			f.rejoin(m)
		}
	}
	if f.twins > 0 && len(f.Members()) >= 3 && f.oneIn(2) { // The second operator finds a server empty again.
		f.AwaitHealth()
		m := plan.OneOf(f.random, f.Members()...)
		m.Wipe()
		f.awaitTwins()
		f.rejoin(m)
	}
}

// A creationProgress is what the operator finds after a creation has failed.
type creationProgress int

const (
	unfinished creationProgress = iota // the command can continue, or a server does not answer
	serving                            // most servers have a cluster that serves
	stuck                              // the command's advice is to begin again with empty directories
)

func (f *fault) progress() creationProgress {
	members, created, open := f.Members(), 0, false
	for _, m := range members {
		now, err := m.Status()
		if err != nil {
			return unfinished
		}
		if len(now.GetMembers()) > 0 {
			created, open = created+1, open || !now.GetRestoring()
		}
	}
	switch {
	case open && created > len(members)/2:
		return serving
	case created == 0 || created == len(members):
		return unfinished
	}
	return stuck
}

// lastAnswerTime is after how long clients have taken in all answers that had reached them.
const lastAnswerTime = 500 * time.Millisecond

// loseCluster destroys all servers, and starts empty ones at the first addresses. In between, a function may look at
// the disks, and returns the items with which the next cluster will begin.
func (f *fault) loseCluster(save func() model.Origin) {
	f.awaitTwins()
	f.Result.Events["clusters replaced"]++
	powerOn := doAll(f.Machines, (*world.Machine).PowerOff)
	f.Cluster = 0
	f.Disturb(lastAnswerTime)
	time.Sleep(lastAnswerTime)
	origin := save()
	origin.Time = time.Now()
	f.Model.Replace(origin)
	for _, m := range f.Machines {
		m.Retire()
		m.Restore, m.ClockError = f.placeBackup(m), 0
	}
	if copies := f.Plan.Cluster.ExistingData; origin.Kind == model.Empty && copies != plan.NoCopies && copies != plan.OneCopy {
		f.CopyExistingData()
	}
	if f.Plan.Cluster.Servers >= 3 && !f.Plan.Cluster.AutoJoin {
		plan.OneOf(f.random, f.Machines...).ClockError = f.upTo(48*time.Hour) - 24*time.Hour
	}
	f.employAll()
	powerOn()
}

// recreate replaces the cluster by a new one, which begins as the first did.
func (f *fault) recreate() {
	f.firstBackup = nil
	f.loseCluster(func() model.Origin { return model.Origin{} })
	f.Exempt(result.LostWithDisks)
	var hardships sync.WaitGroup
	defer hardships.Wait()
	if len(f.Hardships) > 0 {
		f.mishaps = mishapsMax // The hardships are enough.
		hardships.Go(f.newFault(f.Fault).endureCreation)
	}
	f.bootstrap()
}

// bootstrapAgain is an operator's mistake: a creation that names members of a cluster that works, of which one may have
// just lost its disk. Whatever the command answers, there must be no second cluster.
func (f *fault) bootstrapAgain() {
	m, named := f.servers[0], f.Members()
	wiped := len(named) >= 3 && !f.oneIn(4)
	if wiped {
		m.Wipe()
		named = plan.OneOf(f.random, named, f.servers)
		if f.oneIn(2) {
			time.Sleep(f.upTo(300 * time.Millisecond))
			f.freeze(m, f.upTo(12*time.Second))
		}
	}

	_ = f.attempt(plan.OneOf(f.random, plainBootstrap, bootScript, f.restoreOf(f.emptyBackup())), named)
	f.expectNoOtherCluster(m)
	if wiped {
		f.rejoin(m)
	}
}

func (f *fault) expectNoOtherCluster(m *world.Machine) {
	f.Evaluate(result.OneCluster)
	if now, _ := m.Status(); now.GetCluster() != 0 && now.GetCluster() != f.Cluster {
		f.Fail(result.OneCluster, "%s has become cluster %016x, beside %016x", m.Name, now.GetCluster(), f.Cluster)
	}
}

// freeze stops a virtual machine for a while. Its peers find it again a moment after it has woken up.
func (f *fault) freeze(m *world.Machine, duration time.Duration) {
	f.Logf(m.Name, "FROZEN for %v", duration)
	f.Disturb(duration)
	repair := f.isolate(m)
	if m.Process != nil { // Its next start may still be ahead.
		m.Process.Pause(duration)
	}
	time.Sleep(duration)
	time.AfterFunc(f.upTo(200*time.Millisecond), repair)
}
