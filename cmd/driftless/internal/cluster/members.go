package cluster

import (
	"context"
	"errors"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

type addCommand struct {
	Server        operator.Server `arg:"" placeholder:"ID=HOST:PORT" help:"An unused member ID and the client address of the empty server."`
	Learner       bool            `help:"Add the server as a learner (a non-voting member)."`
	connect.Flags `embed:"" set:"timeout=Time to wait while no snapshot is being sent or loaded"`
}

// Run adds a member.
func (a *addCommand) Run(s cli.Streams) error {
	a.TimeoutPerStep = true
	followCatchUp(&a.Flags, a.Server.ID)
	return runProcedure(s, &a.Flags, func(ctx context.Context, o *operator.Session) (*operator.MembershipResult, error) {
		return o.Add(ctx, a.Server, a.Learner)
	})
}

type replaceCommand struct {
	Server        operator.Server `arg:"" placeholder:"ID=HOST:PORT" help:"ID of the member to replace, and the client address of the empty server."`
	connect.Flags `embed:"" set:"timeout=Time to wait while no snapshot is being sent or loaded"`
}

// Run replaces a member by a new incarnation with the same ID.
func (r *replaceCommand) Run(s cli.Streams) error {
	r.TimeoutPerStep = true
	followCatchUp(&r.Flags, r.Server.ID)
	return runProcedure(s, &r.Flags, func(ctx context.Context, o *operator.Session) (*operator.MembershipResult, error) {
		return o.Replace(ctx, r.Server)
	})
}

type promoteCommand struct {
	ID            uint32 `arg:"" help:"ID of the learner."`
	connect.Flags `embed:""`
}

// Run gives a learner a vote.
func (p *promoteCommand) Run(s cli.Streams) error {
	followCatchUp(&p.Flags, p.ID)
	return runProcedure(s, &p.Flags, func(ctx context.Context, o *operator.Session) (*operator.MembershipResult, error) {
		return o.Promote(ctx, p.ID)
	})
}

type removeCommand struct {
	ID            uint32 `arg:"" optional:"" help:"ID of the member. If it is the leader, it transfers leadership first."`
	Above         uint32 `placeholder:"ID" help:"For scripts: remove any members whose ID is higher than the given ID, instead of that member."`
	connect.Flags `embed:""`
}

// Validate is called by kong.
func (r *removeCommand) Validate() error {
	if (r.ID == 0) == (r.Above == 0) {
		return errors.New("name the server to remove: an ID, or --above")
	}
	return nil
}

// Run removes members.
func (r *removeCommand) Run(s cli.Streams) error {
	if r.Above != 0 {
		return r.WithSession(s, func(ctx context.Context, o *operator.Session) error {
			return o.RemoveAbove(ctx, r.Above, func(done *operator.MembershipResult) error { return s.Print(r.JSON, done) })
		})
	}
	return runProcedure(s, &r.Flags, func(ctx context.Context, o *operator.Session) (*operator.MembershipResult, error) {
		return o.Remove(ctx, r.ID)
	})
}

type transferCommand struct {
	To            uint32 `arg:"" optional:"" help:"ID of the new leader (default: the voter that can take over fastest). While that server is silent, lags or can't serve, the command waits, and writes continue."`
	connect.Flags `embed:""`
}

// Run transfers leadership.
func (t *transferCommand) Run(s cli.Streams) error {
	return runProcedure(s, &t.Flags, func(ctx context.Context, o *operator.Session) (*operator.MembershipResult, error) {
		return o.Transfer(ctx, t.To)
	})
}
