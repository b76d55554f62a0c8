package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/client"
	"github.com/driftless-raft/driftless/internal/apistatus"
	"github.com/driftless-raft/driftless/internal/protocol"
)

type snapshotCommand struct {
	targetCluster `embed:""`
}

// A snapshotResult is the output of `cluster snapshot` for one server.
type snapshotResult struct {
	Server string `json:"server"` // the server's client address
	Index  uint64 `json:"index"`  // the last index that the snapshot covers
}

func (t *snapshotResult) writeText(out io.Writer) {
	fmt.Fprintf(out, "%s has a snapshot up to entry %d\n", t.Server, t.Index)
}

// Run takes a snapshot on each server that answers, one after the other.
func (t *snapshotCommand) Run(s streams) error {
	return t.withClient(s, func(ctx context.Context, c *client.Client, known *clusterContext) error {
		now, err := known.ownStatus(ctx, c)
		if err != nil {
			return err
		}
		if len(now.Servers) == 0 {
			return errors.New("no snapshot was taken: no server that answers is a member of a cluster; see 'driftless cluster status'")
		}
		var failed []error
		for i := range now.Servers {
			taken, err := snapshotAt(ctx, c, &now.Servers[i])
			if err != nil {
				failed = append(failed, fmt.Errorf("server %d has taken no snapshot: %s", now.Servers[i].ID, messageOf(err)))
				continue
			}
			if err := s.print(t.JSON, taken); err != nil {
				return err
			}
		}
		if len(failed) > 0 && len(failed) < len(now.Servers) {
			return partialError{errors.Join(failed...)}
		}
		return errors.Join(failed...)
	})
}

// snapshotAt takes a snapshot on one server.
func snapshotAt(ctx context.Context, c *client.Client, one *serverStatus) (*snapshotResult, error) {
	if one.Role == "" {
		return nil, fmt.Errorf("it does not answer: %s", one.Problem)
	}
	connection, err := c.Member(one.ClientAddress)
	if err != nil {
		return nil, err
	}
	taken, err := api.NewClusterClient(connection).Snapshot(ctx, &api.SnapshotRequest{})
	return &snapshotResult{one.ClientAddress, taken.GetIndex()}, err
}

type backupCommand struct {
	File          string `arg:"" help:"New file, a directory, or - for standard output. In a directory, the file is named after the cluster and its revision."`
	From          string `placeholder:"HOST:PORT" help:"Back up what this server alone has applied, however old; a follower's difference from any peer gives exit code 5. Last resort when there is no leader any more."`
	targetCluster `embed:"" set:"timeout=Time to wait for each step"`
}

// Help returns the long description for `driftless cluster backup --help`.
func (backupCommand) Help() string {
	return `Exit code 5 says that the file is written, but may lack changes, or that the server's data differs from
another's. With --from a follower, that holds even if a majority agrees with it.
In a directory, a file that may hold wrong data ends in .disputed.`
}

// A backupResult is the output of `cluster backup`.
type backupResult struct {
	File     string `json:"file"`               // the backup file
	Bytes    int64  `json:"bytes"`              // its length
	From     string `json:"from,omitempty"`     // the server given with --from
	Cluster  string `json:"cluster,omitempty"`  // the cluster's number, in hexadecimal; servers of 0.6.0 don't report it
	Revision uint64 `json:"revision,omitempty"` // of the store

	Unapplied uint64 `json:"unapplied,omitempty"` // with --from: entries that the file lacks, because there is no leader

	disputed bool // see [protocol.DisputedTrailer]
}

func (b *backupResult) writeText(out io.Writer) {
	what := "all keys"
	if b.From != "" {
		what = "what " + b.From + " has applied"
	}
	if b.Cluster != "" {
		what += fmt.Sprintf(" of cluster %s at revision %d", b.Cluster, b.Revision)
	}
	fmt.Fprintf(out, "%s holds %s, in %d bytes\n", b.File, what, b.Bytes)
}

// Run writes a backup.
func (b *backupCommand) Run(s streams) error {
	there, err := os.Stat(b.File)
	directory := err == nil && there.IsDir()
	if b.File != "-" && !directory && exists(b.File) {
		return s.fail(exitUsage, fmt.Errorf("%s exists already: name a new file for the backup", b.File))
	}
	b.timeoutPerStep = true
	if b.From != "" { // the other servers may be gone
		b.servers = []serverAddress{{address: b.From}}
	}
	return b.withClient(s, func(ctx context.Context, c *client.Client, _ *clusterContext) error {
		var source *api.StatusResponse // of the server of --from
		if b.From != "" {
			if source, err = awaitStatus(ctx, c, b.From); err != nil {
				return fmt.Errorf("no backup was made: the server does not report how much of its log it has applied: %s", messageOf(err))
			}
			b.stopTimer()
			source = awaitApplied(ctx, source, func(ctx context.Context) (*api.StatusResponse, error) { return awaitStatus(ctx, c, b.From) })
			b.resetTimer()
		}
		done, err := b.save(ctx, c, s.out, directory)
		if unwritten, is := errors.AsType[*outputError](err); is {
			return unwritten
		}
		if err != nil {
			return fmt.Errorf("the backup is incomplete: %s", b.explainError(ctx, err))
		}
		if done.Unapplied = unapplied([]*api.StatusResponse{source}); b.File != "-" {
			if err := s.print(b.JSON, done); err != nil {
				return err
			}
		}
		return done.check(source)
	})
}

// check returns a partialError if the backup may be wrong or incomplete. The status is that of the server of --from, or nil.
func (b *backupResult) check(source *api.StatusResponse) (err error) {
	if source != nil {
		err = checkBackupSource(source)
		if b.Cluster != "" && (b.Cluster != clusterName(source.GetCluster()) || b.Revision < source.GetRevision()) {
			err = partialError{errors.New("the server has restarted meanwhile, and the backup lacks changes that it had before: take another")}
		}
	}
	if b.disputed {
		return partialError{errors.Join(err, errors.New("the data of the server was found to differ from that of another, so the backup may be wrong: "+
			"keep older backups, and see 'driftless cluster status'"))}
	}
	return err
}

// appliedTimeout is how long the server of --from may take to apply its log.
const appliedTimeout = 5 * time.Second

// awaitApplied returns a server's status once it has applied the log of its first status, or else one without a leader. A
// server still names a leader that has just been lost, and its last entries may be acknowledged. In a healthy cluster
// it names none for a moment after a restart or during an election.
func awaitApplied(ctx context.Context, first *api.StatusResponse, ask func(context.Context) (*api.StatusResponse, error)) *api.StatusResponse {
	ctx, cancel := context.WithTimeout(ctx, appliedTimeout)
	defer cancel()
	now := first
	for now.GetApplied() < min(first.GetLast(), now.GetLast()) {
		if !sleep(ctx, settledPollInterval) {
			now.Leader = 0
			break
		}
		if later, err := ask(ctx); err == nil {
			now = later
		}
	}
	return now
}

// checkBackupSource returns a partialError if a server is known not to have applied all acknowledged changes.
func checkBackupSource(source *api.StatusResponse) error {
	isSelf := func(m *api.Member) bool { return apistatus.IsFrom(source, m) }
	switch left := unapplied([]*api.StatusResponse{source}); {
	case source.GetRemoved():
		return partialError{errors.New("the server was removed from its cluster, so the backup lacks all later changes")}
	case !slices.ContainsFunc(source.GetMembers(), isSelf):
		return partialError{errors.New("the server has not caught up after joining, or was removed, so the backup lacks changes: use another server")}
	case left > 0:
		return partialError{fmt.Errorf("the last %d entries of the server's log are not in the backup, because no leader has confirmed them, and they may hold "+
			"acknowledged changes: stop the server and run 'driftless cluster recover' with its directory", left)}
	}
	return nil
}

// save writes the backup to its file, which may be a new one in a directory, or to standard output.
func (b *backupCommand) save(ctx context.Context, c *client.Client, out io.Writer, directory bool) (*backupResult, error) {
	var pieces grpc.ServerStreamingClient[api.BackupResponse]
	var first *api.BackupResponse
	begin := func(server api.ClusterClient) (err error) {
		if pieces, err = server.Backup(ctx, &api.BackupRequest{Stale: b.From != ""}); err == nil {
			first, err = pieces.Recv()
		}
		return err
	}
	if err := b.callSource(ctx, c, begin); err != nil {
		return nil, err
	}
	done := &backupResult{File: b.File, From: b.From, Revision: first.GetRevision()}
	if first.GetCluster() != 0 {
		done.Cluster = clusterName(first.GetCluster())
	}
	disputed := func() bool { return len(pieces.Trailer().Get(protocol.DisputedTrailer)) > 0 } // after the last piece
	var chooseName func(added string) string
	switch {
	case directory && done.Cluster == "":
		return nil, fmt.Errorf("%s is a directory, and the server is too old to say which cluster it belongs to: name a new file", b.File)
	case directory:
		stem := filepath.Join(b.File, fmt.Sprintf("%s-%d", done.Cluster, done.Revision))
		done.File, chooseName = stem+".backup", func(added string) string {
			if disputed() { // an operator restores the newest .backup
				return freeBackupName(stem+".disputed", added)
			}
			return freeBackupName(stem+".backup", added)
		}
	}
	var err error
	if b.File == "-" {
		if done.Bytes, err = copyPieces(untimedWriter{out, &b.targetCluster}, first, pieces); err == nil {
			err = syncRedirected(out)
		}
	} else {
		done.File, done.Bytes, err = b.download(done.File, chooseName, first, pieces)
	}
	done.disputed = err == nil && disputed()
	return done, err
}

// syncRedirected makes an output durable if it is a regular file. A network file system may report only then that it is full.
func syncRedirected(out io.Writer) error {
	file, is := out.(interface {
		Stat() (fs.FileInfo, error)
		Sync() error
	})
	if !is {
		return nil
	}
	if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
		if err := file.Sync(); err != nil {
			return &outputError{err}
		}
	}
	return nil
}

// callSource calls the leader, or the server given with --from.
func (b *backupCommand) callSource(ctx context.Context, c *client.Client, do func(api.ClusterClient) error) error {
	if b.From == "" {
		return c.Cluster(ctx, do)
	}
	connection, err := c.At(b.From)
	if err != nil {
		return err
	}
	return do(api.NewClusterClient(connection))
}

// download writes a backup to a temporary file, renames that when it is complete, and returns the name. If the user has not
// chosen the name, chooseName gives the final one.
func (b *backupCommand) download(name string, chooseName func(added string) string, piece *api.BackupResponse,
	more grpc.ServerStreamingClient[api.BackupResponse],
) (string, int64, error) {
	file, err := createTemporary(name)
	if err != nil {
		return name, 0, &outputError{err}
	}
	length, err := copyPieces(untimedWriter{file, &b.targetCluster}, piece, more)
	rename := renameToNew
	if err == nil && chooseName != nil {
		if name = chooseName(file.Name()); exists(name) { // with the same bytes
			rename = os.Rename
		}
	}
	if unwritten := publishBy(rename, file, name, err); err == nil && unwritten != nil {
		err = &outputError{unwritten}
	}
	return name, length, err
}

// freeBackupName returns a name under which a new backup overwrites no different one. A cluster whose servers were all rolled
// back reaches the same revision again, with other keys.
func freeBackupName(name, added string) string {
	free, suffix := name, filepath.Ext(name)
	for number := 2; ; number++ {
		there, err := os.ReadFile(free)
		if errors.Is(err, fs.ErrNotExist) {
			return free
		}
		if now, unread := os.ReadFile(added); err == nil && unread == nil && bytes.Equal(there, now) {
			return free
		}
		free = fmt.Sprintf("%s-%d%s", strings.TrimSuffix(name, suffix), number, suffix)
	}
}

// copyPieces writes the pieces of a backup, and returns how many bytes they had.
func copyPieces(to io.Writer, piece *api.BackupResponse, more grpc.ServerStreamingClient[api.BackupResponse]) (int64, error) {
	for length := int64(0); ; {
		length += int64(len(piece.GetPiece()))
		if _, err := to.Write(piece.GetPiece()); err != nil {
			return length, err
		}
		var err error
		if piece, err = more.Recv(); errors.Is(err, io.EOF) {
			return length, nil
		} else if err != nil {
			return length, err
		}
	}
}

// An untimedWriter suspends --timeout during each write: a slow output is not the cluster's fault.
type untimedWriter struct {
	to io.Writer
	*targetCluster
}

// Write implements [io.Writer].
func (s untimedWriter) Write(piece []byte) (int, error) {
	s.stopTimer()
	defer s.resetTimer()
	written, err := s.to.Write(piece)
	if err != nil {
		err = &outputError{err}
	}
	return written, err
}
