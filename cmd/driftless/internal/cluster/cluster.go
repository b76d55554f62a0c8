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
	Bootstrap bootstrapCommand          `cmd:"" help:"Create a cluster of empty servers. Done once."`
	Add       addCommand                `cmd:"" help:"Add an empty server as a member."`
	Replace   replaceCommand            `cmd:"" help:"Replace a member that is lost for good, or that has lost its disk, by an empty server."`
	Promote   promoteCommand            `cmd:"" help:"Give a learner a vote."`
	Remove    removeCommand             `cmd:"" help:"Remove a member."`
	Transfer  transferCommand           `cmd:"" help:"Transfer leadership to another server."`
	Snapshot  snapshotCommand           `cmd:"" help:"Take a snapshot on each server that answers, and compact its log. This is not a backup: see 'driftless cluster backup'."`
	Finalize  finalizeCommand           `cmd:"" name:"finalize-upgrade" help:"Make an upgrade final: programs that don't support the new release can't rejoin afterwards."`
	Rollout   kubernetes.RolloutCommand `cmd:"" help:"Replace outdated pods on Kubernetes, as the cluster can spare them. The Helm chart runs it."`
	Backup    backupCommand             `cmd:"" help:"Write a consistent backup to a file."`
	Inspect   inspectCommand            `cmd:"" help:"Verify a backup and say what it holds, without a cluster."`
	Restore   restoreCommand            `cmd:"" help:"Create a cluster from a backup, or add its missing keys to one."`
	Recover   recoverCommand            `cmd:"" help:"Create a new cluster from the surviving directories, after most disks are lost."`
}

// runProcedure runs a procedure, and prints its result. One that is done only in part has both a result and an error.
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
		return s.ReportRequestError(err) // The procedure has ended, so what once delayed it explains no error.
	})
}
