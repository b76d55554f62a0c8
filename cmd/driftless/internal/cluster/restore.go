package cluster

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/operator"
	"github.com/driftless-raft/driftless/internal/wording"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

type restoreCommand struct {
	File          string            `arg:"" help:"Backup of 'driftless cluster backup', or - for standard input."`
	Servers       []operator.Server `arg:"" optional:"" placeholder:"ID=HOST:PORT" help:"Create a new cluster of these empty servers first: see 'driftless cluster bootstrap'."`
	connect.Flags `embed:"" set:"timeout=Time to wait for each step"`
}

// Help returns the long description for `driftless cluster restore --help`.
func (restoreCommand) Help() string {
	return `Existing keys are not changed, so the same command continues an interrupted restore. Exit code 5
says that only some of the keys may be there, or that an upload may still arrive. A cluster that the
command creates refuses clients until it has all keys. If the cluster exists already, or has servers of
0.6.0, keep clients away until every run has ended, also one that hangs: they would see keys missing,
and keys that they delete may come back.

Keys get new revisions. Clients of the old cluster continue at the same addresses: their watches end
with FORGOTTEN, and revisions that they have read before are no longer valid.`
}

// Validate is called by kong.
func (r *restoreCommand) Validate() error { return operator.CheckDistinctIDs(r.Servers) }

func (r *restoreCommand) read(s cli.Streams) (kv.View, error) {
	if r.File == "-" {
		return operator.ReadBackup(s.In, r.File)
	}
	return operator.ReadBackupFile(environment.SystemFiles{}, r.File)
}

// Run restores a backup.
func (r *restoreCommand) Run(s cli.Streams) error {
	stop := s.PrintDelayNotices(func() string { return "reading the backup" })
	backup, err := r.read(s)
	stop()
	if err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	request := prepareRestore(&r.Flags, r.Servers, backup)
	return runProcedure(s, &r.Flags, func(ctx context.Context, o *operator.Session) (*operator.RestoreResult, error) {
		return o.Restore(ctx, backup, request)
	})
}

// prepareRestore aims a command at the servers of a restore, and has it report the progress of the returned request.
func prepareRestore(t *connect.Flags, servers []operator.Server, backup kv.View) operator.RestoreRequest {
	var stored atomic.Uint64
	t.NamedServers, t.TimeoutPerStep = servers, true
	t.Progress = func() string {
		return fmt.Sprintf("%d of %s stored", stored.Load(), wording.Plural(uint64(backup.Items()), "key"))
	}
	return operator.RestoreRequest{Servers: servers, Progress: stored.Store}
}
