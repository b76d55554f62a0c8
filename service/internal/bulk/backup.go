package bulk

import (
	"bufio"
	"context"
	"errors"
	"io"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/ops/apistatus"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/requests"
)

// backupPieceBytes is how many bytes of a backup or a recording one message carries at most.
const backupPieceBytes = 256 << 10

// Backup implements [api.ClusterServer]. It streams the state machine's state at one moment, after a linearizable read
// unless the request allows a stale backup. If the server knows, at the start or at the end, that its data may have
// diverged from its peers, it sets the trailer [protocol.DisputedTrailer].
func (s *Streams) Backup(r *api.BackupRequest, stream grpc.ServerStreamingServer[api.BackupResponse]) error {
	if err := s.requests.AdmitCall(stream.Context(), "", nil); err != nil {
		return err
	}
	freshness := api.Freshness_LINEARIZABLE
	if r.GetStale() {
		freshness = api.Freshness_STALE
	}
	disputed := false
	err := s.writeBackup(stream.Context(), freshness, func(revision uint64) io.Writer {
		// This is checked at the start too, because the server may be stopped before the backup ends.
		disputed = s.isDisputed(stream.Context())
		return backupWriter{stream, s.disk.ClusterID(), revision}
	})
	if err != nil {
		return err
	}
	if disputed || s.isDisputed(stream.Context()) {
		// SetTrailer fails for a scheduled backup, whose stream stays within the process and has no trailers.
		_ = grpc.SetTrailer(stream.Context(), metadata.Pairs(protocol.DisputedTrailer, "true"))
	}
	return nil
}

// writeBackup writes the state machine's state to the writer that the function to returns. That function is called once
// the position of the state is known, which is the store's revision or a custom state machine's applied index.
func (s *Streams) writeBackup(ctx context.Context, freshness api.Freshness, to func(revision uint64) io.Writer) error {
	if s.requests.Kind() == hosting.Custom {
		mode, _ := requests.ModeOf(freshness, 0)
		if err := s.requests.CheckCaughtUp(ctx, freshness); err != nil {
			return err
		}
		err := s.disk.Backup(ctx, mode, func(index raft.Index) io.Writer { return to(uint64(index)) })
		return apierror.Of(err)
	}
	view, err := s.requests.View(ctx, freshness, 0)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(to(view.Revision()), backupPieceBytes)
	if _, err := view.WriteTo(out); err != nil {
		return err
	}
	return out.Flush()
}

// isDisputed reports whether this server knows that its data may be wrong, or has stopped because its data has
// diverged.
func (s *Streams) isDisputed(ctx context.Context) bool {
	own, err := s.server.Status(ctx)
	if errors.Is(err, server.ErrClosed) {
		return errors.Is(s.server.Wait(), server.ErrDiverged)
	}
	return apistatus.Disputed(apistatus.Of(&own))
}

// A backupWriter sends the bytes of a backup in pieces, each labelled with the backup's cluster ID and revision.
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
