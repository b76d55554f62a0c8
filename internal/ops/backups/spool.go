package backups

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/driftless-raft/driftless/api"
)

// spoolMarginBytes is how much disk space a spool must leave free for the Raft log.
const spoolMarginBytes = 256 << 20

// errNoSpool makes exportStore fall back to a direct export, since a server whose disk is failing needs its backup
// most.
var errNoSpool = errors.New("the spool can't be written")

// SpoolOf returns [Config.Spool] for a server of this process.
func SpoolOf(source api.ClusterServer) string {
	if own, is := source.(interface{ DataDirectory() string }); is && own.DataDirectory() != "" {
		return filepath.Join(own.DataDirectory(), "backup-scratch")
	}
	return ""
}

// needsSpool reports whether a backup goes to the server's own disk first.
//
// While the store is being read, the old value of each key that clients overwrite stays in memory. Behind a slow
// destination that becomes a second copy of the store, for which one near its quota has no room. A smaller store is
// spared the writes to the log's disk. So is a disk that would have no room left for the next snapshot.
func needsSpool(storedBytes, quotaBytes, freeBytes uint64) bool {
	return quotaBytes > 0 && storedBytes > quotaBytes/2 && freeBytes >= 2*storedBytes+spoolMarginBytes
}

// exportStore is [export], by way of the spool if that is needed.
func (c *Config) exportStore(ctx context.Context, receive func(*api.BackupResponse) error) error {
	if c.Spool != "" {
		status, _ := c.Source.Status(ctx, &api.StatusRequest{}) // The export reports a server that has stopped.
		free, _ := c.Environment.Files().FreeBytes(filepath.Dir(c.Spool))
		if needsSpool(status.GetStoredBytes(), status.GetQuotaBytes(), free) {
			if err := c.exportBySpool(ctx, receive); !errors.Is(err, errNoSpool) {
				return err
			}
		}
	}
	return export(ctx, c.Source, receive)
}

func (c *Config) exportBySpool(ctx context.Context, receive func(*api.BackupResponse) error) error {
	spool, err := os.OpenFile(c.Spool, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return errNoSpool
	}
	defer os.Remove(c.Spool) //nolint:errcheck // The next backup or start replaces it.
	defer spool.Close()      //nolint:errcheck // The backup is verified at its destination.
	var revision uint64
	var unwritten error
	err = export(ctx, c.Source, func(piece *api.BackupResponse) error {
		revision = piece.GetRevision()
		_, unwritten = io.MultiWriter(spool, c.activity).Write(piece.GetPiece())
		return unwritten
	})
	if unwritten != nil {
		return errNoSpool
	}
	if err != nil {
		return err
	}
	piece := make([]byte, 256<<10)
	for at := int64(0); ctx.Err() == nil; at += int64(len(piece)) {
		n, err := spool.ReadAt(piece, at)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if err := receive(&api.BackupResponse{Piece: piece[:n], Revision: revision}); err != nil || n < len(piece) {
			return err
		}
	}
	return ctx.Err()
}
