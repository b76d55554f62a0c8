package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

type bootstrapCommand struct {
	Servers       []operator.Server `arg:"" placeholder:"ID=HOST:PORT" help:"All first members, with chosen IDs and client addresses."`
	Once          string            `placeholder:"NAME" help:"For scripts: a unique name for this cluster. The command can then be repeated until it succeeds, and keeps a cluster that exists. If all named servers have lost their disks, it creates an empty one."`
	InRollback    bool              `hidden:"" env:"DRIFTLESS_IN_ROLLBACK" help:"Do nothing. The chart sets it for a job that a rollback brings back."`
	connect.Flags `embed:"" set:"timeout=Time to wait for each step"`
}

// Validate is called by kong.
func (b *bootstrapCommand) Validate() error { return operator.CheckDistinctIDs(b.Servers) }

// Run creates a cluster.
func (b *bootstrapCommand) Run(s cli.Streams) error {
	if b.InRollback {
		fmt.Fprintln(s.Err, "driftless: a rollback creates no cluster: if all servers are empty, restore a backup, "+
			"or run 'driftless cluster bootstrap' yourself")
		return nil
	}
	b.NamedServers = b.Servers // instead of the context's servers
	b.TimeoutPerStep = true    // The wait for the dials of peers may be longer than the timeout.
	b.WaitForServers = b.Once != ""
	return runProcedure(s, &b.Flags, func(ctx context.Context, o *operator.Session) (done *operator.MembershipResult, err error) {
		if b.Once != "" {
			done, err = o.BootstrapOnce(ctx, b.Once, b.Servers)
		} else {
			done, err = o.Bootstrap(ctx, b.Servers)
		}
		if err != nil && errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
			err = fmt.Errorf("%w; the timeout of %v has passed", err, b.Timeout)
		}
		return done, err
	})
}
