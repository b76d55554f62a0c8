package faults

import (
	"context"
	"sync"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/service"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/model"
	"github.com/driftless-raft/driftless/tools/stacksim/internal/result"
)

// makeMistake requests invalid membership changes, which must be refused or have no effect. The cluster must not lose a member.
func (f *fault) makeMistake() {
	f.awaitSecondOperators()
	taken, spare := f.servers[0], f.Spare()
	spare.StartAsMember(taken.ID) // A second server starts with the ID of a healthy member.
	defer spare.Decommission()
	spare.ID, f.commandFaults = 0, commandFaultsMax
	named, unknown := operator.Server{ID: taken.ID, Address: spare.Address()}, uint32(len(f.Machines)+f.Number)
	if f.oneIn(2) {
		f.addByProgram(spare, taken.ID)
	} else {
		_ = f.command("a second server with one ID", func(ctx context.Context, s *operator.Session) error {
			if f.oneIn(2) {
				return errorOf(s.Replace(ctx, named))
			}
			return errorOf(s.Add(ctx, named, f.oneIn(2)))
		})
	}
	_ = f.command("a change of an unknown member", func(ctx context.Context, s *operator.Session) error {
		if f.oneIn(2) {
			return errorOf(s.Promote(ctx, unknown))
		}
		return errorOf(s.Remove(ctx, unknown))
	})
	f.Await(result.Members, taken.Name+" to stay a member", taken.CatchUp)
}

// askStaleLeader suspends the leader while the other servers add a member. The old leader resumes behind a partition, and is at
// once asked to remove that member, of which it knows nothing. It may report success only if the member really was removed.
func (f *fault) askStaleLeader() {
	f.awaitSecondOperators()
	stale, added := f.servers[0], f.Spare()
	var suspended sync.WaitGroup
	f.Duration = 8 * time.Second
	suspended.Go(f.suspend)
	repair := f.isolate(stale)
	f.busy <- struct{}{} // Block recovery rehearsals, which would fail on the new member's empty directory.
	added.StartAsMember(uint32(len(f.Machines) + f.Number))
	others := f.target(without(f.Members(), stale), f.Cluster)
	f.Await(result.Recovers, "the addition of "+added.Name, func() error {
		return f.commandAt(others, "add", func(ctx context.Context, s *operator.Session) error {
			return errorOf(s.Add(ctx, serversOf(added)[0], true))
		})
	})
	<-f.busy
	reported := f.Model.ChangeMembers("a removal at a stale leader")
	suspended.Wait()
	stale.RunInProcess(2*time.Second, func(ctx context.Context, s *service.Service, _ *service.Config) {
		var both sync.WaitGroup
		for _, remove := range []func() error{
			func() error { return s.Server().Remove(ctx, raft.ID(added.ID)) },
			func() error { return errorOf(s.Cluster().Remove(ctx, &api.RemoveRequest{Id: added.ID})) },
		} {
			both.Go(func() {
				if remove() == nil {
					reported(added.Self, model.NonMember)
				}
			})
		}
		both.Wait()
	})
	repair()
	f.remove(added)
	added.Decommission()
}
