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

// rejoin makes an empty server replace the member that has the same ID. With AutoJoin it does nothing, as the server joins by itself.
func (f *fault) rejoin(m *world.Machine) {
	if f.Plan.Cluster.AutoJoin {
		return
	}
	if f.Plan.Cluster.Invites && f.oneIn(2) {
		f.invite(m)
		return
	}
	// Skip a server that has joined, because an interrupted command or a second operator may have added it already.
	if f.Plan.Cluster.Access && f.oneIn(2) && !m.HasVotedOrAcked() && isEmpty(m) {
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

func isEmpty(m *world.Machine) bool {
	now, err := m.Status()
	return err == nil && now.GetCluster() == 0
}

// forgetRules has the operator try to add a server that is configured without access rules, and fix its settings a while later.
func (f *fault) forgetRules(m *world.Machine) {
	f.Result.Events["new servers without rules"]++
	f.NoAccessRulesUntil = math.MaxInt64
	defer func() { f.NoAccessRulesUntil = f.Now() }()
	defer misconfigure(m, func(c *service.Config) { c.Access = "" })()
	_ = f.command("replace", func(ctx context.Context, s *operator.Session) error {
		return errorOf(s.Replace(ctx, serversOf(m)[0]))
	})
	// Don't call [fault.waitOut], which may rehearse a recovery, because a server that was refused has no log to read.
	f.AllowFailures(f.Duration)
	time.Sleep(f.Duration)
}

// admit retries a membership command until it succeeds. It then checks that a committed configuration contains
// the server, either with the role part or as a voter.
func (f *fault) admit(name string, m *world.Machine, part model.Role, do procedure) {
	reported := f.Model.ChangeMembers(name)
	f.failToLoad(m, func() { _ = f.command(name, do) })
	f.maybeRunSecondOperator(func(second *fault) error { return second.command(name, do) })
	f.retryCommand(name, do)
	reported(m.Self, part, model.Voter)
}

// invite adds a server by calling Server.Invite, usually on the leader, until a call succeeds.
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
	time.Sleep(100 * time.Millisecond) // The model learns of the change only in a server's next loop iteration.
	reported(m.Self, model.Voter)
}

// failToLoad sometimes calls attempt, which tries to add a new server, while that server's state machine can't load
// snapshots. Such a server stops, so it must not become a voter if that makes a quorum harder to reach.
func (f *fault) failToLoad(m *world.Machine, attempt func()) {
	c := &f.Plan.Cluster
	if c.Machine == plan.Store || c.Machine == plan.Typed || m.HasState || f.Plan.Diagnose || f.oneIn(4) {
		return
	}
	for _, other := range without(f.Members(), m) {
		other.Compact()
	}
	time.Sleep(200 * time.Millisecond) // Wait until the logs are compacted, so that the new server needs a snapshot.
	m.FailsToLoad = true
	endDiskFault := m.BeginDiskFault()
	attempt()
	if m.HasVotedOrAcked() && !m.HasState {
		f.Result.Events["new servers that fail to load the state"]++
		f.Evaluate(result.Members)
		if f.Model.HasRaisedQuorum(m.Self) {
			f.Fail(result.Members, "%s has raised the quorum without having loaded the state", m.Name)
		}
	}
	m.FailsToLoad = false
	endDiskFault()
	f.AllowFailures(0)
}

// prepareToRetire must be called before an address is lost permanently. If that address may be the only one that a client was
// given, the client must first have discovered the other members, which takes up to five seconds in a new cluster.
func (f *fault) prepareToRetire() {
	if f.Plan.Entry == plan.SomeAddresses {
		f.clients.AwaitService()
		time.Sleep(6 * time.Second)
	}
	f.awaitSecondOperators()
}

// failPermanently powers a server off, often in the middle of its disk writes, and later replaces it with the spare machine. The
// other servers must serve in the meantime.
func (f *fault) failPermanently() {
	f.prepareToRetire()
	dead, successor := f.servers[0], f.Spare()
	dead.AwaitDiskWrites(f.random.IntN(8), time.Second)
	id, release := dead.ID, dead.PowerOff()
	f.waitOut()
	// The operator mistakenly tries to remove a healthy server instead of the dead server.
	if others := without(f.Members(), dead); len(others) == 2 && f.oneIn(2) {
		wrong := plan.OneOf(f.random, others...).ID
		_ = f.command("remove", func(ctx context.Context, s *operator.Session) error { return errorOf(s.Remove(ctx, wrong)) })
	}
	if f.clients.AwaitService(); f.oneIn(2) {
		f.remove(dead)
		dead.Decommission()
		successor.StartAsMember(id)
		f.add(successor)
	} else {
		dead.Decommission()
		successor.StartAsMember(id)
		f.rejoin(successor)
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

// joinBySettings gives a server three seconds to join by itself, as with `serve --join`. The join may be unfinished on return.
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

// addByProgram has an empty server join through Server.Join and Server.AddVoter. It makes only one attempt, which may fail.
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

// byProgram makes one attempt at a membership change through package server, usually on the leader. If the call
// succeeds, byProgram checks that a committed configuration gives the member the role part.
func (f *fault) byProgram(name string, member raft.Member, part model.Role, do func(context.Context, *server.Server) error) {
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

// move moves a member to the spare machine. Either the disk is copied there, or an empty server replaces the
// member. In the second case, the old machine then runs again for a while with its former data.
func (f *fault) move() {
	f.prepareToRetire()
	from, to := f.servers[0], f.Spare()
	id, release := from.ID, plan.OneOf(f.random, from.Stop, from.PowerOff)()
	from.ID = 0
	if f.oneIn(3) {
		f.Logf(from.Name, "DISK MOVED to %s", to.Name)
		to.CopyDiskFrom(from)
		to.StartAsMember(id)
		release()
	} else {
		to.StartAsMember(id)
		f.rejoin(to)
		from.StartAsMember(id)
		release()
		f.waitOut()
	}
	from.Decommission()
}

// addAndRemove adds the spare machine to the cluster, and then removes a member, which keeps running for a while.
func (f *fault) addAndRemove() {
	f.prepareToRetire()
	added, learner := f.Spare(), f.oneIn(2)
	added.StartAsMember(uint32(len(f.Machines) + f.Number))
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
	if f.Plan.Cluster.Servers == 1 { // Keep the original server, because the clients know no other address.
		leaving = added
	}
	f.remove(leaving)
	f.waitOut()
	leaving.Decommission()
}

func (f *fault) remove(leaving *world.Machine) {
	f.awaitSecondOperators()
	defer f.Model.ChangeMembers("remove")(leaving.Self, model.NonMember)
	if f.oneIn(3) {
		f.byProgram("Remove", leaving.Self, model.NonMember, func(ctx context.Context, s *server.Server) error {
			return s.Remove(ctx, leaving.Self.ID)
		})
	}
	f.Await(result.Recovers, "the removal of "+leaving.Name, func() error {
		err := f.command("remove", func(ctx context.Context, s *operator.Session) error {
			return errorOf(s.Remove(ctx, leaving.ID))
		})
		if err != nil && f.isRemoved(leaving) { // The command fails if an earlier attempt has already removed the server.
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
