package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/connect"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/operator"
	"github.com/driftless-raft/driftless/server"
)

type recoverCommand struct {
	Directory     string            `arg:"" help:"Data directory of a stopped server. It is not changed."`
	Servers       []operator.Server `arg:"" optional:"" placeholder:"ID=HOST:PORT" help:"Empty servers to create a new cluster of, with the directory's readable keys."`
	Backup        string            `placeholder:"FILE" help:"Write the readable keys to a new file instead, for 'driftless cluster restore'."`
	connect.Flags `embed:"" set:"timeout=Time to wait for each step"`
}

// Help returns the long description for `driftless cluster recover --help`.
func (recoverCommand) Help() string {
	return `If a majority of the servers can be started again, start them instead: nothing is lost then.

Without servers or --backup the command only reports what the directory holds. One server can't know
which of the last entries in its log were committed. A new cluster gets all of them: it may contain a
change that was reported as failed, and lacks those that this server does not have. If several
servers are left, use the one whose last entry has the highest term, and of those the highest index.
Compare a damaged one by its revision instead.

The new cluster has a new number, so it refuses servers of the old one. Keys get new revisions.
It refuses clients until it has all keys, unless it has servers of 0.6.0.
Run the same command again to continue after an interruption. Before you recover from another
directory, empty the new servers, which loses what clients have written there. Exit code 5 says that
only some of the data could be read or stored, or that it may be outdated or wrong.`
}

// Validate is called by kong.
func (r *recoverCommand) Validate() error {
	switch {
	case r.Backup == "":
	case len(r.Servers) > 0:
		return errors.New("name servers or --backup, not both")
	case r.Backup == "-":
		return errors.New("--backup can't write to standard output, which gets the report: name a new file")
	case cli.IsWithin(r.Backup, r.Directory), cli.IsWithin(cli.FollowLinks(filepath.Dir(r.Backup)), r.Directory):
		return fmt.Errorf("--backup %s is in the data directory, and would be lost when that is emptied: name a file elsewhere", r.Backup)
	}
	return operator.CheckDistinctIDs(r.Servers)
}

// Run reads a stopped server's directory and, on request, creates a backup or a new cluster from it.
func (r *recoverCommand) Run(s cli.Streams) error {
	if r.Backup != "" && cli.Exists(r.Backup) {
		return s.Fail(cli.ExitUsage, fmt.Errorf("%s exists already: name a new file for the backup", r.Backup))
	}
	stop := s.PrintDelayNotices(func() string { return "reading " + r.Directory })
	left, err := operator.ReadSurvivor(environment.Environment{}, r.Directory)
	stop()
	switch {
	case errors.Is(err, server.ErrNoStore), errors.Is(err, fs.ErrNotExist):
		return s.Fail(cli.ExitUsage, err)
	case err != nil:
		return s.Fail(cli.ExitRefused, err)
	}
	if len(r.Servers) > 0 {
		request := prepareRestore(&r.Flags, r.Servers, left.Keys)
		return runProcedure(s, &r.Flags, func(ctx context.Context, o *operator.Session) (*operator.RecoverResult, error) {
			return o.Recover(ctx, left, request)
		})
	}
	if r.Backup != "" {
		if err := operator.WriteBackupFile(environment.SystemFiles{}, r.Backup, left.Keys); err != nil {
			return operator.OutputFailed(err)
		}
		left.Report.Backup = r.Backup
	}
	if err := s.Print(r.JSON, left.Report); err != nil {
		return err
	}
	return s.ReportRequestError(left.Doubt())
}
