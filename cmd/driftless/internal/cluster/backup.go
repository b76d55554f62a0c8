package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/progress/meter"
)

type snapshotCommand struct {
	connect.Flags `embed:"" set:"timeout=Time to wait for a server that makes no progress"`
}

// Run takes snapshots.
func (t *snapshotCommand) Run(s cli.Streams) error {
	t.TimeoutPerStep = true
	return t.WithSession(s, func(ctx context.Context, o *operator.Session) error {
		return o.Snapshot(ctx, func(taken *operator.SnapshotResult) error { return s.Print(t.JSON, taken) })
	})
}

type backupCommand struct {
	File          string `arg:"" help:"New file, directory, or - for standard output. In a directory, the file is named after the cluster ID and revision."`
	From          string `placeholder:"HOST:PORT" help:"Back up this server's local state, even if it is stale. Use this when the cluster has no leader."`
	connect.Flags `embed:"" set:"timeout=Time to wait for each step"`
}

// Help returns the long description for `driftless cluster backup --help`.
func (backupCommand) Help() string {
	return `Clients can keep running during a backup. Exit code 5 means that the file was written, but that its data may
be stale or wrong; the message explains why. When you back up to a directory, a file whose data may be
wrong gets the suffix .disputed.`
}

// Run writes a backup.
func (b *backupCommand) Run(s cli.Streams) error {
	there, err := os.Stat(b.File)
	directory := err == nil && there.IsDir()
	if b.File != "-" && !directory && cli.Exists(b.File) {
		return s.Fail(cli.ExitUsage, fmt.Errorf("%s exists already: name a new file for the backup", b.File))
	}
	if b.File == "-" && s.WritesToTerminal() {
		return s.Fail(cli.ExitUsage, errors.New("a backup is not written to a terminal: name a file, or redirect the output"))
	}
	b.TimeoutPerStep = true
	if b.From != "" { // the other servers may be gone
		b.NamedServers = []operator.Server{{Address: b.From}}
	}
	if b.File == "-" && !s.WritesToFile() {
		s = s.WithoutBar()
	}
	var received meter.Counter
	b.Progress = func(cluster *clusterview.Status) meter.Step {
		return meter.Bytes(received.Load(), cluster.StoredBytes, "received")
	}
	return runProcedure(s, &b.Flags, func(ctx context.Context, o *operator.Session) (*operator.BackupResult, error) {
		if b.File == "-" { // Print no result, because it would become part of the backup.
			_, err := o.Backup(ctx, operator.BackupRequest{Output: s.Out, From: b.From, Received: &received})
			return nil, err
		}
		return o.Backup(ctx, operator.BackupRequest{File: b.File, From: b.From, Received: &received})
	})
}

type inspectCommand struct {
	File    string        `arg:"" help:"Backup file, or - for standard input. A directory or s3://BUCKET/PREFIX selects the newest backup there."`
	Timeout time.Duration `default:"10s" placeholder:"TIME" help:"Time to wait for a stalled download (default: ${default})."`
	JSON    bool          `help:"Print JSON."`
}

// Run checks a backup.
func (i *inspectCommand) Run(s cli.Streams) error {
	flags := connect.Flags{Timeout: i.Timeout, Context: os.Getenv("DRIFTLESS_CONTEXT")}
	return flags.WithBackup(s, i.File, func(b *operator.Backup) error { return s.Print(i.JSON, b.Describe()) })
}
