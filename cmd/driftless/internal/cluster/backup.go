package cluster

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/meter"
	"github.com/driftless-raft/driftless/internal/ops/clusterview"
	"github.com/driftless-raft/driftless/internal/ops/operator"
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
	File          string `arg:"" help:"New file, a directory, or - for standard output. In a directory, the file is named after the cluster and its revision."`
	From          string `placeholder:"HOST:PORT" help:"Back up what this server alone has applied, however old that is. Use it when there is no leader any more."`
	connect.Flags `embed:"" set:"timeout=Time to wait for each step"`
}

// Help returns the long description for `driftless cluster backup --help`.
func (backupCommand) Help() string {
	return `Clients may keep running. Exit code 5 says that the file is written, but may be outdated or wrong. The message
says why. If you name a directory, a file that may be wrong ends in .disputed.`
}

// Run writes a backup.
func (b *backupCommand) Run(s cli.Streams) error {
	there, err := os.Stat(b.File)
	directory := err == nil && there.IsDir()
	if b.File != "-" && !directory && cli.Exists(b.File) {
		return s.Fail(cli.ExitUsage, fmt.Errorf("%s exists already: name a new file for the backup", b.File))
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
		if b.File == "-" { // The result would become part of the backup.
			_, err := o.Backup(ctx, operator.BackupRequest{Output: s.Out, From: b.From, Received: &received})
			return nil, err
		}
		return o.Backup(ctx, operator.BackupRequest{File: b.File, From: b.From, Received: &received})
	})
}

type inspectCommand struct {
	File    string        `arg:"" help:"A backup, a folder or s3://BUCKET/PREFIX for its newest one, or - for standard input."`
	Timeout time.Duration `default:"10s" placeholder:"TIME" help:"Time to wait for a stalled download (${default})."`
	JSON    bool          `help:"Print JSON."`
}

// Run checks a backup.
func (i *inspectCommand) Run(s cli.Streams) error {
	flags := connect.Flags{Timeout: i.Timeout}
	return flags.WithBackup(s, i.File, func(b *operator.Backup) error { return s.Print(i.JSON, b.Describe()) })
}
