//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/proccluster"
	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// leaderOrOther returns the leader or, as often, another server.
func (e *experiment) leaderOrOther(leader *process) *process {
	return e.servers[(slices.Index(e.servers, leader)+e.random.IntN(2)*(1+e.random.IntN(len(e.servers)-1)))%len(e.servers)]
}

// spare returns a server that is not a member, and was retired least often.
func (e *experiment) spare() *process {
	var spare *process
	for _, p := range e.all {
		if !slices.Contains(e.servers, p) && (spare == nil || p.retired < spare.retired) {
			spare = p
		}
	}
	return spare
}

// isMember reports whether the cluster has a server, by `driftless cluster status`.
func (e *experiment) isMember(ctx context.Context, p *process) (bool, error) {
	out, err := e.operator.Cluster(ctx, "status", "--json")
	if err != nil {
		return false, err
	}
	var now struct{ Servers []struct{ ID int } }
	if err := json.Unmarshal(out, &now); err != nil {
		return false, err
	}
	return slices.ContainsFunc(now.Servers, func(s struct{ ID int }) bool { return s.ID == p.Number }), nil
}

// replace empties a server's disk, and has an operator replace the member that it was.
func (e *experiment) replace(ctx context.Context, p *process) error {
	if err := e.retire(p); err != nil {
		return err
	}
	return e.operator.Replace(ctx, p.Server, p.start)
}

// add has an operator add an empty server.
func (e *experiment) add(ctx context.Context, p *process) error {
	if err := errors.Join(e.retire(p), p.start(ctx)); err != nil {
		return err
	}
	if _, err := e.operator.Cluster(ctx, "add", p.Argument()); err != nil {
		return err
	}
	e.servers = append(e.servers, p)
	return nil
}

// remove has an operator remove a member. It repeats the command until the member is gone.
func (e *experiment) remove(ctx context.Context, p *process) error {
	late := time.Now().Add(proccluster.Timeout)
	for {
		_, refusal := e.operator.Run(ctx, "cluster", "remove", fmt.Sprint(p.Number))
		if refusal != nil && !proccluster.IsRefusal(refusal) {
			return refusal
		}
		is, err := e.isMember(ctx, p)
		if err != nil {
			return err
		}
		if !is {
			e.servers = e.without(p)
			return nil
		}
		if time.Now().After(late) {
			return verdict.FindingError(fmt.Sprintf("server %d can't be removed: %v", p.Number, refusal))
		}
	}
}

// replaceDead destroys a server and its disk, and replaces it by an empty one.
func replaceDead(ctx context.Context, e *experiment, leader *process, _ time.Duration) error {
	victim := e.leaderOrOther(leader)
	if err := e.retire(victim); err != nil {
		return err
	}
	if err := e.awaitProgress(ctx, "a server was lost for good"); err != nil {
		return err
	}
	return e.replace(ctx, victim)
}

// removeDead destroys a server. The operator first tries to remove a live one by mistake, which must be refused: of three
// servers, one live and one dead would remain. Then the operator removes the dead one, and adds another.
func removeDead(ctx context.Context, e *experiment, leader *process, _ time.Duration) error {
	victim := e.leaderOrOther(leader)
	if err := e.retire(victim); err != nil {
		return err
	}
	if living := e.without(victim); len(living) == 2 {
		_, err := e.operator.Run(ctx, "cluster", "remove", fmt.Sprint(living[0].Number))
		if !proccluster.IsRefusal(err) {
			return errors.Join(err, verdict.FindingError(fmt.Sprintf("server %d was removed while server %d was dead, and no majority is left", living[0].Number, victim.Number)))
		}
	}
	return e.removeAndAdd(ctx, victim)
}

// removeLive removes a live server, and adds another.
func removeLive(ctx context.Context, e *experiment, leader *process, _ time.Duration) error {
	return e.removeAndAdd(ctx, e.leaderOrOther(leader))
}

// removeAndAdd removes a server, and adds another.
func (e *experiment) removeAndAdd(ctx context.Context, old *process) error {
	newMember := e.spare()
	if err := e.remove(ctx, old); err != nil {
		return err
	}
	if err := e.awaitProgress(ctx, "a server was removed"); err != nil {
		return err
	}
	return errors.Join(e.retire(old), e.add(ctx, newMember))
}

// loseNewMember destroys a server while it is being added. The operator removes it again.
func loseNewMember(ctx context.Context, e *experiment, _ *process, duration time.Duration) error {
	newMember := e.spare()
	if err := errors.Join(e.retire(newMember), newMember.start(ctx)); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() {
		_, err := e.operator.Run(ctx, "cluster", "add", newMember.Argument())
		ended <- err
	}()
	err := errors.Join(proccluster.Sleep(ctx, duration/4), e.retire(newMember))
	if refused := proccluster.IsRefusal(<-ended); err != nil || refused && ctx.Err() != nil {
		return err
	}
	if err := e.awaitProgress(ctx, "a server was lost while it was added"); err != nil {
		return err
	}
	return e.remove(ctx, newMember)
}
