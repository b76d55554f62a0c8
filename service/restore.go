package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/server"
)

// recoveryServer implements [api.RecoveryServer].
type recoveryServer struct {
	api.UnimplementedRecoveryServer
	host *host
}

// Stage implements [api.RecoveryServer].
func (r recoveryServer) Stage(stream grpc.BidiStreamingServer[api.StageRequest, api.StageResponse]) error {
	working, done := context.WithCancel(stream.Context())
	var signs sync.WaitGroup
	signs.Go(func() { // A slow disk must not look like a lost connection.
		for pause(working, time.Second) == nil && stream.Send(&api.StageResponse{}) == nil {
			continue
		}
	})
	id, err := r.host.owned.Stage(working, &stageReader{stream: stream})
	done()
	signs.Wait()
	switch {
	case errors.As(err, new(*server.Error)):
		return clientError(err)
	case err != nil:
		return refuse(protocol.BadBackup, err.Error())
	}
	return stream.Send(&api.StageResponse{Id: id})
}

// A stageReader joins the pieces of a backup.
type stageReader struct {
	stream grpc.BidiStreamingServer[api.StageRequest, api.StageResponse]
	piece  []byte
	err    error
}

// Read implements [io.Reader].
func (r *stageReader) Read(into []byte) (int, error) {
	for len(r.piece) == 0 && r.err == nil {
		request, err := r.stream.Recv()
		r.piece, r.err = request.GetPiece(), err
	}
	n := copy(into, r.piece)
	r.piece = r.piece[n:]
	return n, r.err
}

// stageFile stages [Config.Restore] for a request that creates a cluster.
func (c *clusterServer) stageFile(ctx context.Context, request *api.BootstrapRequest) error {
	env := environment.Of(&c.config.Server)
	file, err := environment.Open(env.Files(), c.config.Restore)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // It is only read.
	summary, err := backupfile.Check(file, nil)
	if err != nil {
		return fmt.Errorf("%s %w", c.config.Restore, err)
	}
	request.Staged, err = c.host.owned.Stage(ctx, io.NewSectionReader(file, 0, int64(summary.Bytes)))
	request.FirstIndex = uint64(summary.FirstIndex(env.TimeOfDay()))
	return err
}
