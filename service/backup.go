package service

import (
	"bufio"
	"context"
	"errors"
	"io"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/ops/apistatus"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
)

const backupPieceBytes = 256 << 10

// Backup implements [api.ClusterServer].
func (c *clusterServer) Backup(r *api.BackupRequest, stream grpc.ServerStreamingServer[api.BackupResponse]) error {
	if err := c.host.awaitAdmission(stream.Context(), demand{}); err != nil {
		return err
	}
	freshness := api.Freshness_LINEARIZABLE
	if r.GetStale() {
		freshness = api.Freshness_STALE
	}
	disputed := false
	err := c.host.writeBackup(stream.Context(), freshness, func(revision uint64) io.Writer {
		disputed = c.isDisputed(stream.Context()) // the server may be stopped before the end
		return backupWriter{stream, c.host.clusterID.Load(), revision}
	})
	if err != nil {
		return err
	}
	if disputed || c.isDisputed(stream.Context()) {
		_ = grpc.SetTrailer(stream.Context(), metadata.Pairs(protocol.DisputedTrailer, "true")) // a scheduled backup has no trailers
	}
	return nil
}

// writeBackup writes the machine's state. Its writer is chosen once the revision is known, or else the applied index.
func (h *host) writeBackup(ctx context.Context, freshness api.Freshness, to func(revision uint64) io.Writer) error {
	if mode, _ := modeOf(freshness, 0); h.store() == nil {
		if err := h.checkCaughtUp(ctx, freshness); err != nil {
			return err
		}
		err := h.owned.Backup(ctx, mode, func(index raft.Index) io.Writer { return to(uint64(index)) })
		return clientError(err)
	}
	view, err := h.view(ctx, freshness, 0)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(to(view.Revision()), backupPieceBytes)
	if _, err := view.WriteTo(out); err != nil {
		return err
	}
	return out.Flush()
}

// isDisputed reports whether this server knows that its data may be wrong, or has stopped because it is.
func (c *clusterServer) isDisputed(ctx context.Context) bool {
	own, err := c.server.Status(ctx)
	if errors.Is(err, server.ErrClosed) {
		return errors.Is(c.server.Wait(), server.ErrDiverged)
	}
	return apistatus.Disputed(apistatus.Of(&own))
}

// A backupWriter sends a backup piece by piece.
type backupWriter struct {
	to                grpc.ServerStreamingServer[api.BackupResponse]
	cluster, revision uint64
}

// Write implements [io.Writer].
func (p backupWriter) Write(bytes []byte) (int, error) {
	for piece := range slices.Chunk(bytes, backupPieceBytes) {
		if err := p.to.Send(&api.BackupResponse{Piece: piece, Cluster: p.cluster, Revision: p.revision}); err != nil {
			return 0, err
		}
	}
	return len(bytes), nil
}

// ReportBackups has each status describe this server's schedule. Package backups calls it.
func (c *clusterServer) ReportBackups(describe func(*api.StatusResponse)) {
	c.describeBackups.Store(&describe)
}

// DataDirectory returns where a scheduled backup may keep a temporary file. Package backups calls it.
func (c *clusterServer) DataDirectory() string { return c.config.Server.Directory }
