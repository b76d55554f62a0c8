package cluster

import (
	"context"
	"errors"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

type restoreCommand struct {
	File          string            `arg:"" help:"Backup file, or - for standard input. A directory or s3://BUCKET/PREFIX selects the newest backup there."`
	Servers       []operator.Server `arg:"" optional:"" placeholder:"ID=HOST:PORT" help:"Empty servers that will form the new cluster. Do not bootstrap them first."`
	connect.Flags `embed:"" set:"timeout=Time to wait for each step"`
}

// Help returns the long description for `driftless cluster restore --help`.
func (restoreCommand) Help() string {
	return `The new cluster starts with the full contents of the backup, and its revisions are higher than those of
the old cluster. If the command is interrupted (exit code 5), run it again.`
}

// Validate is called by kong.
func (r *restoreCommand) Validate() error {
	if len(r.Servers) == 0 {
		return errors.New("a restore creates a new cluster: name its empty servers, as in 1=HOST:PORT 2=HOST:PORT 3=HOST:PORT; " +
			operator.IntoRunningCluster)
	}
	return operator.CheckDistinctIDs(r.Servers)
}

// Run restores a backup.
func (r *restoreCommand) Run(s cli.Streams) error {
	return r.WithBackup(s, r.File, func(backup *operator.Backup) error {
		prepareRestore(&r.Flags, r.Servers)
		return runProcedure(s, &r.Flags, func(ctx context.Context, o *operator.Session) (*operator.RestoreResult, error) {
			return o.Restore(ctx, backup, r.Servers)
		})
	})
}

// prepareRestore directs a command to the servers of a restore.
func prepareRestore(t *connect.Flags, servers []operator.Server) {
	t.NamedServers, t.TimeoutPerStep, t.LeavesContext = servers, true, true
	t.ShowSteps("checking the servers")
}
