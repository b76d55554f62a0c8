package backups

import (
	"context"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
)

// The streams in this file call the service within the process, so that backups need neither a port nor an operator's
// certificate.

// A localStream is the part of a stream that the service uses besides its messages.
type localStream struct {
	grpc.ServerStream
	ctx context.Context
}

// Context implements [grpc.ServerStream].
func (s localStream) Context() context.Context { return s.ctx }

// A backupStream passes the pieces of a backup to a function.
type backupStream struct {
	localStream
	receive func(*api.BackupResponse) error
}

// Send implements [grpc.ServerStreamingServer].
func (s backupStream) Send(piece *api.BackupResponse) error {
	if err := s.ctx.Err(); err != nil {
		return err
	}
	return s.receive(piece)
}

// export takes a linearizable backup, which includes all acknowledged changes even if the server is behind.
func export(ctx context.Context, from api.ClusterServer, receive func(*api.BackupResponse) error) error {
	return from.Backup(&api.BackupRequest{}, backupStream{localStream{ctx: ctx}, receive})
}
