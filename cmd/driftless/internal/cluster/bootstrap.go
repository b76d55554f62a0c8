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
	Servers       []operator.Server `arg:"" placeholder:"ID=HOST:PORT" help:"All initial members, each with an ID of your choice and its client address."`
	Once          string            `placeholder:"NAME" help:"Unique cluster name that makes the command idempotent, so that scripts can retry it. An existing cluster is kept, but if all listed servers have lost their disks, an empty cluster is created."`
	InRollback    bool              `hidden:"" env:"DRIFTLESS_IN_ROLLBACK" help:"Do nothing. The Helm chart sets this flag on a job that a rollback recreates."`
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
	b.NamedServers = b.Servers // These servers replace the context's servers.
	b.TimeoutPerStep = true    // The wait for the dials of peers may be longer than the timeout.
	b.WaitForServers = b.Once != ""
	b.ShowSteps("checking that no running cluster uses these servers")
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
