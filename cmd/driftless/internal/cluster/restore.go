package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/meter"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

type restoreCommand struct {
	File          string            `arg:"" help:"Backup file, or - for standard input. A directory or s3://BUCKET/PREFIX selects the newest intact backup there."`
	Servers       []operator.Server `arg:"" optional:"" placeholder:"ID=HOST:PORT" help:"Empty servers that will form the new cluster. Do not bootstrap them first."`
	connect.Flags `embed:"" set:"timeout=Time to wait for each step"`
}

// Help returns the long description for `driftless cluster restore --help`.
func (restoreCommand) Help() string {
	return `The new cluster starts with the full contents of the backup, and its revisions are higher than those of
the old cluster. If the command is interrupted (exit code 5), run it again.

If you list no servers, the command adds missing keys to the current context's cluster, one at a time. This
brings back deleted keys, but not overwritten values. To undo writes, use 'driftless kv revert'.`
}

// Validate is called by kong.
func (r *restoreCommand) Validate() error { return operator.CheckDistinctIDs(r.Servers) }

// Run restores a backup.
func (r *restoreCommand) Run(s cli.Streams) error {
	return r.WithBackup(s, r.File, func(backup *operator.Backup) error {
		if backup.Name != r.File && len(r.Servers) == 0 {
			backup.Describe().WriteText(s.Err)
			return s.Fail(cli.ExitUsage, errors.New("nothing was restored: to create a cluster from the backup, add 1=HOST:PORT 2=HOST:PORT 3=HOST:PORT"))
		}
		if len(r.Servers) == 0 && backup.OfStore {
			r.warnOfLiveCluster(s)
		}
		request := prepareRestore(&r.Flags, r.Servers)
		return runProcedure(s, &r.Flags, func(ctx context.Context, o *operator.Session) (*operator.RestoreResult, error) {
			return o.Restore(ctx, backup, request)
		})
	})
}

// secondThoughts is how long the user gets to read the warning and cancel. A confirmation prompt would block scripts
// that run in a terminal.
const secondThoughts = 5 * time.Second

// warnOfLiveCluster says what a restore without servers does not do, before it changes anything.
func (r *restoreCommand) warnOfLiveCluster(s cli.Streams) {
	revert := "driftless kv revert " + cli.ShellQuote(r.File) + " --all"
	if r.Context != "" {
		revert += " --context " + cli.ShellQuote(r.Context)
	}
	fmt.Fprintln(s.Err, "driftless: this only adds the keys that the cluster lacks, even those that were deleted on purpose; "+
		"it does not undo overwritten values, or remove newer keys")
	fmt.Fprintln(s.Err, "driftless: to undo writes, with a preview, use: "+revert)
	if s.IsInteractive() && !r.JSON {
		fmt.Fprintf(s.Err, "driftless: starting in %v; Ctrl-C cancels\n", secondThoughts)
		time.Sleep(secondThoughts)
	}
}

// prepareRestore directs a command to the servers of a restore. It returns a request whose progress the command will
// show.
func prepareRestore(t *connect.Flags, servers []operator.Server) operator.RestoreRequest {
	var latest atomic.Pointer[meter.Step]
	latest.Store(&meter.Step{Text: "checking the servers"})
	t.NamedServers, t.TimeoutPerStep, t.LeavesContext = servers, true, true
	t.Progress = func(*clusterview.Status) meter.Step { return *latest.Load() }
	return operator.RestoreRequest{Servers: servers, Progress: func(step meter.Step) { latest.Store(&step) }}
}
