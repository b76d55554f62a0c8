package cluster

import (
	"context"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

type finalizeCommand struct {
	connect.Flags `embed:""`
}

// Run makes an upgrade final.
func (f *finalizeCommand) Run(s cli.Streams) error {
	return runProcedure(s, &f.Flags, func(ctx context.Context, o *operator.Session) (*operator.FinalizeResult, error) {
		return o.Finalize(ctx)
	})
}
