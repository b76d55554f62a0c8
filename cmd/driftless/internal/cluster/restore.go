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
	File          string            `arg:"" help:"A backup, a folder or s3://BUCKET/PREFIX for its newest intact one, or - for standard input."`
	Servers       []operator.Server `arg:"" optional:"" placeholder:"ID=HOST:PORT" help:"Empty servers to create the cluster of. Do not bootstrap them."`
	connect.Flags `embed:"" set:"timeout=Time to wait for each step"`
}

// Help returns the long description for `driftless cluster restore --help`.
func (restoreCommand) Help() string {
	return `The new cluster begins with the whole backup, and its revisions are higher than all earlier ones.
After an interruption, which has exit code 5, run the same command again.

Without servers, the command adds the keys that the context's cluster lacks, one by one. That brings
back deleted keys, but undoes no overwritten value. To undo writes, use 'driftless kv revert'.`
}

// Validate is called by kong.
func (r *restoreCommand) Validate() error { return operator.CheckDistinctIDs(r.Servers) }

// Run restores a backup.
func (r *restoreCommand) Run(s cli.Streams) error {
	return r.WithBackup(s, r.File, func(backup *operator.Backup) error {
		if backup.Name != r.File && len(r.Servers) == 0 {
			backup.Describe().WriteText(s.Err)
			return s.Fail(cli.ExitUsage, errors.New("nothing was restored: to create a cluster from it, add 1=HOST:PORT 2=HOST:PORT 3=HOST:PORT"))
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

// secondThoughts is how long a person gets to read the warning. A question would stop scripts that run in a terminal.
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

// prepareRestore aims a command at the servers of a restore, and has it report the progress of the returned request.
func prepareRestore(t *connect.Flags, servers []operator.Server) operator.RestoreRequest {
	var latest atomic.Pointer[meter.Step]
	latest.Store(&meter.Step{Text: "checking the servers"})
	t.NamedServers, t.TimeoutPerStep, t.LeavesContext = servers, true, true
	t.Progress = func(*clusterview.Status) meter.Step { return *latest.Load() }
	return operator.RestoreRequest{Servers: servers, Progress: func(step meter.Step) { latest.Store(&step) }}
}
