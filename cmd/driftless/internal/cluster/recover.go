package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/progress/meter"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

type recoverCommand struct {
	Directory     string   `arg:"" help:"Data directory of a stopped server. The command does not modify it."`
	Servers       []string `arg:"" optional:"" placeholder:"DIRECTORY|ID=HOST:PORT" help:"More data directories to choose from, and the empty servers that will form the new cluster."`
	Before        uint64   `placeholder:"INDEX" help:"Discard this log entry and all later entries, for example because it makes the state machine panic."`
	Backup        string   `placeholder:"FILE" help:"Write a new backup file for 'driftless cluster restore' instead of creating a cluster."`
	connect.Flags `embed:"" set:"timeout=Time to wait for each step"`

	directories []string
	empty       []operator.Server
}

// Help returns the long description for `driftless cluster recover --help`.
func (recoverCommand) Help() string {
	return `If you can restart a majority of the servers, do that instead, because it loses no data. Otherwise stop
every server, move its data directory aside, and start it empty. Keep the surviving directories: they are
usually more recent than any backup.

Without servers or --backup, the command only reports which directory is best and what it contains.
A single server can't tell which of its last log entries were committed, so all of them are recovered.
The new cluster may therefore contain a write that was reported as failed, and it lacks any writes that
never reached the chosen server.

If the data may be incomplete, stale or wrong, the command creates no cluster, and exits with code 4. To accept
such data, save it with --backup and restore that file. The report and --backup exit with code 5 in that case.

If the creation of the cluster is interrupted (exit code 5), run the command again.`
}

// Validate is called by kong.
func (r *recoverCommand) Validate() error {
	r.directories, r.empty = []string{r.Directory}, nil
	for _, argument := range r.Servers {
		var one operator.Server
		switch err := one.UnmarshalText([]byte(argument)); {
		case err == nil:
			r.empty = append(r.empty, one)
		case cli.Exists(argument):
			r.directories = append(r.directories, argument)
		default:
			return fmt.Errorf("%w, or a directory", err)
		}
	}
	holdsBackup := func(directory string) bool {
		return cli.IsWithin(r.Backup, directory) || cli.IsWithin(cli.FollowLinks(filepath.Dir(r.Backup)), directory)
	}
	switch {
	case r.Backup == "":
	case len(r.empty) > 0:
		return errors.New("name servers or --backup, not both")
	case r.Backup == "-":
		return errors.New("--backup can't write to standard output, which gets the report: name a new file")
	case slices.ContainsFunc(r.directories, holdsBackup):
		return fmt.Errorf("--backup %s is in the data directory, and would be lost when that is emptied: name a file elsewhere", r.Backup)
	}
	return operator.CheckDistinctIDs(r.empty)
}

// Run reads a stopped server's directory and, on request, creates a backup or a new cluster from it.
func (r *recoverCommand) Run(s cli.Streams) error {
	if r.Backup != "" && cli.Exists(r.Backup) {
		return s.Fail(cli.ExitUsage, fmt.Errorf("%s exists already: name a new file for the backup", r.Backup))
	}
	left, err := r.readDirectories(s)
	switch {
	case errors.Is(err, server.ErrNoLog), errors.Is(err, fs.ErrNotExist):
		return s.Fail(cli.ExitUsage, err)
	case err != nil:
		return s.Fail(cli.ExitRefused, err)
	}
	if len(r.empty) > 0 {
		prepareRestore(&r.Flags, r.empty)
		return runProcedure(s, &r.Flags, func(ctx context.Context, o *operator.Session) (*operator.RecoverResult, error) {
			return o.Recover(ctx, left, r.empty)
		})
	}
	if r.Backup != "" {
		if err := r.writeBackup(s, left); err != nil {
			return operator.OutputFailed(err)
		}
		left.Report.Backup = r.Backup
	}
	if err := s.Print(r.JSON, left.Report); err != nil {
		return err
	}
	return s.ReportRequestError(left.Doubt())
}

// readDirectories returns what the best directory holds.
func (r *recoverCommand) readDirectories(s cli.Streams) (*operator.Survivor, error) {
	var read atomic.Uint64
	defer s.ShowProgress(func() meter.Step {
		done, total := read.Load(), uint64(len(r.directories))
		text := fmt.Sprintf("reading directory %d of %d", min(done+1, total), total)
		return meter.Step{Text: text, Done: done, Total: total}
	}, nil)()
	return operator.BestSurvivor(r.directories, func(directory string) (*operator.Survivor, error) {
		defer read.Add(1)
		return operator.ReadSurvivor(environment.Environment{}, directory, raft.Index(r.Before))
	})
}

func (r *recoverCommand) writeBackup(s cli.Streams, left *operator.Survivor) error {
	var written meter.Counter
	defer s.ShowProgress(func() meter.Step { return meter.Bytes(written.Load(), 0, "written") }, nil)()
	return operator.WriteBackupFile(environment.SystemFiles{}, r.Backup, func(to io.Writer) error {
		return left.Write(io.MultiWriter(to, &written))
	})
}
