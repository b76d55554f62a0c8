// Package cluster is `driftless cluster`. It has only flags, help and printing: each command calls a procedure of
// package operator, which the whole-stack simulator runs too.
package cluster

import (
	"context"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/kubernetes"
	"github.com/driftless-raft/driftless/internal/ops/operator"
)

// Command is `driftless cluster`.
type Command struct {
	Status    statusCommand             `cmd:"" help:"Show the leader and the state of every server."`
	Bootstrap bootstrapCommand          `cmd:"" help:"Create a new cluster from empty servers. Run this once per cluster."`
	Add       addCommand                `cmd:"" help:"Add an empty server as a member."`
	Replace   replaceCommand            `cmd:"" help:"Replace a member that is permanently lost, or has lost its disk, with an empty server."`
	Promote   promoteCommand            `cmd:"" help:"Promote a learner to a voting member."`
	Remove    removeCommand             `cmd:"" help:"Remove a member."`
	Transfer  transferCommand           `cmd:"" help:"Transfer leadership to another server."`
	Snapshot  snapshotCommand           `cmd:"" help:"Take a snapshot and compact the log on each reachable server. For a backup, use 'driftless cluster backup'."`
	Finalize  finalizeCommand           `cmd:"" name:"finalize-upgrade" help:"Finalize an upgrade by raising the feature level. Binaries that don't support the new level can't rejoin."`
	Rollout   kubernetes.RolloutCommand `cmd:"" help:"Replace outdated Kubernetes pods without losing quorum. The Helm chart runs this command."`
	Secrets   kubernetes.SecretsCommand `cmd:"" name:"issue-secrets" help:"Issue certificates into the Kubernetes Secrets that don't exist yet. The Helm chart runs this command."`
	Backup    backupCommand             `cmd:"" help:"Write a consistent backup to a file."`
	Inspect   inspectCommand            `cmd:"" help:"Verify a backup offline and summarize its contents."`
	Restore   restoreCommand            `cmd:"" help:"Create a cluster from a backup."`
	Recover   recoverCommand            `cmd:"" help:"Disaster recovery: create a new cluster from surviving data directories after a permanent loss of quorum."`
}

// runProcedure runs a procedure of package operator, and prints its result. A procedure that was only partly completed
// returns both a result and an error.
func runProcedure[T any, R interface {
	*T
	cli.Result
}](s cli.Streams, t *connect.Flags, procedure func(context.Context, *operator.Session) (R, error)) error {
	return t.WithSession(s, func(ctx context.Context, o *operator.Session) error {
		done, err := procedure(ctx, o)
		if done == nil {
			return err
		}
		if unprinted := s.Print(t.JSON, done); unprinted != nil {
			return unprinted
		}
		// Report the error here, because the cause of an earlier delay does not explain the error of a finished
		// procedure.
		return s.ReportRequestError(err)
	})
}
