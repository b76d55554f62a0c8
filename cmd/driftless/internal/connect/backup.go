package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"

	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/ops/backups"
	"github.com/driftless-raft/driftless/internal/ops/operator"
	"github.com/driftless-raft/driftless/internal/progress/meter"
	"github.com/driftless-raft/driftless/internal/wording"
)

// WithBackup verifies a backup and calls do with it. The name is a file, "-" for standard input, an object in a bucket,
// or a folder or bucket, from which the newest backup is taken. If a folder or bucket has backups of several
// clusters, only those of the context's cluster are considered.
func (t *Flags) WithBackup(s cli.Streams, name string, do func(*operator.Backup) error) error {
	read, stop := s.ShowReading("reading the backup", name)
	var backup *operator.Backup
	var err error
	if info, _ := os.Stat(name); info != nil && info.IsDir() || info == nil && backups.IsURL(name) {
		backup, err = t.chooseBackup(s, name, read)
	} else {
		var input *cli.Input
		input, err = s.OpenInput(name, func(first io.Reader) (err error) {
			backup, err = operator.OpenBackup(name, func() (io.ReadCloser, error) {
				if input == nil {
					return io.NopCloser(io.TeeReader(first, read)), nil
				}
				return io.NopCloser(input.Reader()), nil
			})
			return err
		})
		if err == nil {
			defer input.Close()
		}
	}
	stop()
	if err != nil {
		return s.Fail(cli.ExitUsage, err)
	}
	return do(backup)
}

func (t *Flags) chooseBackup(s cli.Streams, location string, read *meter.Counter) (backup *operator.Backup, err error) {
	var names []string
	if folder, name := path.Split(location); backups.IsURL(location) && path.Ext(name) == ".backup" {
		location, names = folder, []string{name}
	}
	at, err := backups.ParseDestination(location)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", location, err)
	}
	at = backups.WithRetries(at, t.Timeout)
	if names == nil {
		known, _ := LoadContext(t.Context) // Without a context, all backups must be of the same cluster.
		names, err = backups.Newest(context.Background(), at, cmp.Or(known, &Context{}).Cluster)
		if err != nil {
			return nil, err
		}
	}
	open := func() (io.ReadCloser, error) {
		from, err := backups.Open(context.Background(), at, names[0])
		if err != nil {
			return nil, err
		}
		if backups.IsURL(location) {
			from = untimedDownload{from, t}
		}
		return struct {
			io.Reader
			io.Closer
		}{io.TeeReader(from, read), from}, nil
	}
	folder := strings.TrimSuffix(location, "/") + "/"
	backup, err = operator.OpenBackup(folder+names[0], open)
	switch {
	case err == nil:
		fmt.Fprintf(s.Err, "driftless: using %s\n", backup.Name)
	// An older backup loses more writes, and the newest may only be a bad copy, so the choice is the operator's.
	case errors.As(err, new(*backupfile.DamageError)) && len(names) > 1:
		err = fmt.Errorf("%w; if you have no intact copy of it, name the previous backup: %s", err, folder+names[1])
	}
	return backup, err
}

// An untimedDownload suspends the command's timeout during each read. Otherwise the command would end at the moment at
// which the download is tried again.
type untimedDownload struct {
	io.ReadCloser
	flags *Flags
}

// Read implements [io.Reader].
func (d untimedDownload) Read(into []byte) (n int, err error) {
	err = d.flags.Working(func() error {
		n, err = d.ReadCloser.Read(into)
		return err
	})
	return n, err
}

// leaveContext makes sure that some context points to a restored cluster, and saves a new context if necessary. The old
// context stays unchanged, because the restore may be a drill. The new context becomes the current context only if
// there was no context before.
func (t *Flags) leaveContext(ctx context.Context, s cli.Streams, from *client.Client, created *Context, cluster uint64) {
	old, err := LoadContext(t.Context)
	hadContext := err == nil
	if hadContext && (old.Cluster == cluster || old.Cluster == 0 && old.Successor(ctx, from) == cluster) {
		return
	}
	next := *created
	next.Name = fmt.Sprintf("restored-%.6s", wording.ClusterName(cluster))
	err = errors.Join(next.Save(), next.WritePin(cluster, next.Servers))
	switch {
	case err != nil:
		fmt.Fprintf(s.Err, "driftless: no context was saved for the new cluster: %v\n", err)
	case hadContext || t.Context != "" || UseContext(next.Name) != nil:
		fmt.Fprintf(s.Err, "driftless: to use the new cluster: driftless context use %s\n", next.Name)
	default:
		fmt.Fprintf(s.Err, "driftless: commands now use the new cluster, as the context %s\n", next.Name)
	}
}
