package faults

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/plan"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/seeded"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/world"
)

// replace gives a server an empty disk, and makes it a member again.
func (f *fault) replace(m *world.Machine) {
	m.Wipe()
	f.rejoin(m)
}

// rejoin has an empty server take the place of the member with its ID.
func (f *fault) rejoin(m *world.Machine) {
	if f.Plan.Cluster.AutoJoin {
		return
	}
	if f.Plan.Cluster.Invites && f.oneIn(2) {
		f.invite(m)
		return
	}
	if f.Plan.Cluster.Access && f.oneIn(2) && !m.HasTakenPart() { // A second operator may have added it already.
		f.forgetRules(m)
	}
	byProgram := false
	if f.oneIn(4) {
		f.joinBySettings(m, true)
	} else if byProgram = f.oneIn(4); byProgram {
		f.addByProgram(m, m.ID)
	}
	f.admit("replace", m, model.Voter, func(ctx context.Context, s *operator.Session) error {
		_, err := s.Replace(ctx, serversOf(m)[0])
		if byProgram && err != nil && strings.Contains(err.Error(), "to replace, only") {
			_, err = s.Add(ctx, serversOf(m)[0], false) // AddVoter was interrupted after it had removed the old member.
		}
		return err
	})
}

// forgetRules has the operator try a new server whose settings lack the access rules, and correct them a while later.
func (f *fault) forgetRules(m *world.Machine) {
	f.Result.Events["new servers without rules"]++
	f.UnguardedUntil = math.MaxInt64
	defer func() { f.UnguardedUntil = f.Now() }()
	defer misconfigure(m, func(c *service.Config) { c.Access = "" })()
	_ = f.command("replace", func(ctx context.Context, s *operator.Session) error {
		return errorOf(s.Replace(ctx, serversOf(m)[0]))
	})
	// Unlike [fault.last], this rehearses no recovery: a server that was refused has no log to read.
	f.Disturb(f.Lasts)
	time.Sleep(f.Lasts)
}

// admit repeats a command until it reports that a server has a part, and checks that.
func (f *fault) admit(name string, m *world.Machine, part model.Part, do procedure) {
	reported := f.Model.ChangeMembers(name)
	f.failToLoad(m, func() { _ = f.command(name, do) })
	f.twin(func(second *fault) error { return second.command(name, do) })
	f.insist(name, do)
	reported(m.Self, part, model.Voter)
}

// invite has a program call Invite, mostly at the leader, until that has succeeded.
func (f *fault) invite(m *world.Machine) {
	reported := f.Model.ChangeMembers("Invite")
	attempt := func() error {
		err := server.ErrClosed
		anyone := plan.OneOf(f.random, f.Members()...)
		at := plan.OneOf(f.random, cmp.Or(f.Leader(), anyone), anyone)
		at.RunInProcess(5*time.Second, func(ctx context.Context, s *service.Service, _ *service.Config) {
			err = s.Server().Invite(ctx, raft.ID(m.ID), m.PeerAddress())
			f.Logf(at.Name, "Invite HAS ENDED: %v", err)
		})
		return err
	}
	f.failToLoad(m, func() { _ = attempt() })
	f.Await(result.Recovers, "the invitation of "+m.Name, attempt)
	f.Result.Events["invitations"]++
	time.Sleep(100 * time.Millisecond) // The model learns of a change when a server next turns its loop.
	reported(m.Self, model.Voter)
}

// failToLoad sometimes makes a first attempt to add a new server, whose state machine can't load the cluster's snapshot. Such
// a server must not get a vote, because it stops and then counts against the quorum.
func (f *fault) failToLoad(m *world.Machine, attempt func()) {
	c := &f.Plan.Cluster
	if c.Machine == plan.Store || c.Machine == plan.Typed || m.HasState || f.Plan.Diagnose || f.oneIn(4) {
		return
	}
	for _, other := range without(f.Members(), m) {
		other.Compact()
	}
	time.Sleep(200 * time.Millisecond) // By then the logs are cut, so that the new server needs a snapshot.
	m.FailsToLoad = true
	endDiskFault := m.BeginDiskFault()
	attempt()
	if m.HasTakenPart() && !m.HasState {
		f.Result.Events["new servers that fail to load the state"]++
		f.Evaluate(result.Members)
		if f.Model.IsVoter(m.Self) {
			f.Fail(result.Members, "%s has become a voter without having loaded the state", m.Name)
		}
	}
	m.FailsToLoad = false
	endDiskFault()
	f.Disturb(0)
}

// prepareToRetire precedes the permanent loss of an address. If that may be the only address that a client was given, the
// client must first have learned the members, which takes it up to five seconds in a new cluster.
func (f *fault) prepareToRetire() {
	if f.Plan.Entry == plan.SomeAddresses {
		f.clients.AwaitService()
		time.Sleep(6 * time.Second)
	}
	f.awaitTwins()
}

// die has a server fail for good, often just after a write to its disk. The others must serve without it.
func (f *fault) die() {
	f.prepareToRetire()
	dead, heir := f.servers[0], f.Spare()
	dead.AwaitDiskWrites(f.random.IntN(8), time.Second)
	id, release := dead.ID, dead.PowerOff()
	f.last()
	if others := without(f.Members(), dead); len(others) == 2 && f.oneIn(2) { // The operator names the wrong one.
		wrong := plan.OneOf(f.random, others...).ID
		_ = f.command("remove", func(ctx context.Context, s *operator.Session) error { return errorOf(s.Remove(ctx, wrong)) })
	}
	if f.clients.AwaitService(); f.oneIn(2) {
		f.remove(dead)
		dead.Retire()
		heir.Employ(id)
		f.add(heir)
	} else {
		dead.Retire()
		heir.Employ(id)
		f.rejoin(heir)
	}
	release()
}

func (f *fault) add(m *world.Machine) {
	if f.Plan.Cluster.Invites && f.oneIn(2) {
		f.invite(m)
		return
	}
	f.admit("add", m, model.Voter, func(ctx context.Context, s *operator.Session) error {
		return errorOf(s.Add(ctx, serversOf(m)[0], false))
	})
}

// joinBySettings gives a server some time to join by itself, as with `serve --join`. The operator then finishes that.
func (f *fault) joinBySettings(m *world.Machine, replace bool) {
	through, wait := plan.OneOf(f.random, without(f.Members(), m)...), f.oneIn(2)
	m.RunInProcess(3*time.Second, func(ctx context.Context, s *service.Service, config *service.Config) {
		joiner := operator.Joiner{
			Service: s, Self: serversOf(m)[0], Through: through.Address(), Replace: replace, Wait: wait,
			TLS: config.TLS.Clone, Logger: config.Server.Logger, Environment: environment.Of(&config.Server),
		}
		f.Logf(m.Name, "JOINING HAS ENDED: %v", joiner.Run(ctx))
	})
}

// addByProgram has an empty server join by the methods of package server. The operator finishes that if it fails.
func (f *fault) addByProgram(m *world.Machine, id uint32) {
	self, address := raft.Member{ID: raft.ID(id), Incarnation: 1 + f.random.Uint32N(1<<31)}, ""
	m.RunInProcess(time.Second, func(ctx context.Context, s *service.Service, _ *service.Config) {
		if f.Cluster != 0 && s.Server().Join(ctx, &raft.Identity{Cluster: f.Cluster, Self: self}) == nil {
			address = s.Server().Address()
		}
	})
	if address != "" {
		f.byProgram("AddVoter", self, model.Voter, func(ctx context.Context, s *server.Server) error {
			return s.AddVoter(ctx, self, address)
		})
	}
}

// byProgram changes the members once, mostly at the leader, and checks a success.
func (f *fault) byProgram(name string, member raft.Member, part model.Part, do func(context.Context, *server.Server) error) {
	reported, anyone := f.Model.ChangeMembers(name), plan.OneOf(f.random, f.Members()...)
	at := plan.OneOf(f.random, cmp.Or(f.Leader(), anyone), anyone)
	at.RunInProcess(5*time.Second, func(ctx context.Context, s *service.Service, _ *service.Config) {
		err := do(ctx, s.Server())
		if f.Logf(at.Name, "%s HAS ENDED: %v", name, err); err == nil && seeded.Sleep(ctx, 100*time.Millisecond) {
			f.Result.Events["changes of members by a program"]++
			reported(member, part)
		}
	})
}

// move puts a member on the spare machine. Either its disk moves with it, or it is replaced, and the old machine comes
// back for a while as if nothing had happened.
func (f *fault) move() {
	f.prepareToRetire()
	from, to := f.servers[0], f.Spare()
	id, release := from.ID, plan.OneOf(f.random, from.Stop, from.PowerOff)()
	from.ID = 0
	if f.oneIn(3) {
		f.Logf(from.Name, "DISK MOVED to %s", to.Name)
		to.TakeDisk(from)
		to.Employ(id)
		release()
	} else {
		to.Employ(id)
		f.rejoin(to)
		from.Employ(id)
		release()
		f.last()
	}
	from.Retire()
}

// addAndRemove adds the spare machine, and then removes a member, which keeps running for a while.
func (f *fault) addAndRemove() {
	f.prepareToRetire()
	added, learner := f.Spare(), f.oneIn(2)
	added.Employ(uint32(len(f.Machines) + f.Number))
	if !learner && f.oneIn(2) {
		f.joinBySettings(added, false)
	}
	part := model.Voter
	if learner {
		part = model.Learner
	}
	f.admit("add", added, part, func(ctx context.Context, s *operator.Session) error {
		return errorOf(s.Add(ctx, serversOf(added)[0], learner))
	})
	if learner {
		time.Sleep(f.upTo(time.Second))
		f.admit("promote", added, model.Voter, func(ctx context.Context, s *operator.Session) error {
			return errorOf(s.Promote(ctx, added.ID))
		})
	}
	leaving := f.servers[0]
	if f.Plan.Cluster.Servers == 1 { // clients know no other address
		leaving = added
	}
	f.remove(leaving)
	f.last()
	leaving.Retire()
}

func (f *fault) remove(leaving *world.Machine) {
	f.awaitTwins()
	defer f.Model.ChangeMembers("remove")(leaving.Self, model.Outsider)
	if f.oneIn(3) {
		f.byProgram("Remove", leaving.Self, model.Outsider, func(ctx context.Context, s *server.Server) error {
			return s.Remove(ctx, leaving.Self.ID)
		})
	}
	f.Await(result.Recovers, "the removal of "+leaving.Name, func() error {
		err := f.command("remove", func(ctx context.Context, s *operator.Session) error {
			return errorOf(s.Remove(ctx, leaving.ID))
		})
		if err != nil && f.isRemoved(leaving) { // by an earlier attempt
			return nil
		}
		return err
	})
}

// isRemoved reports whether all other members have committed a server's removal.
func (f *fault) isRemoved(leaving *world.Machine) bool {
	others := without(f.Members(), leaving)
	return !slices.ContainsFunc(others, func(m *world.Machine) bool {
		now, err := m.Status()
		return err != nil || !now.GetSettled() ||
			slices.ContainsFunc(now.GetMembers(), func(one *api.Member) bool { return one.GetId() == leaving.ID })
	})
}
