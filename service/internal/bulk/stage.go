package bulk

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
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/poll"
)

// Stage implements [api.RecoveryServer]. It stores the backup that the stream carries at an empty server, and finally
// responds with the ID by which a bootstrap request can refer to that backup. Any failure that is not a [server.Error]
// is reported as BAD_BACKUP.
func (s *Streams) Stage(stream grpc.BidiStreamingServer[api.StageRequest, api.StageResponse]) error {
	working, done := context.WithCancel(stream.Context())
	var signs sync.WaitGroup
	// An empty response is sent every second, so that a slow disk does not look like a lost connection.
	signs.Go(func() {
		for poll.Pause(working, time.Second) == nil && stream.Send(&api.StageResponse{}) == nil {
			continue
		}
	})
	id, err := s.disk.Stage(working, &stageReader{stream: stream})
	done()
	signs.Wait()
	switch {
	case errors.As(err, new(*server.Error)):
		return apierror.Of(err)
	case err != nil:
		return apierror.New(protocol.BadBackup, err.Error())
	}
	return stream.Send(&api.StageResponse{Id: id})
}

// A stageReader presents the pieces of a backup that arrive on a stream as one [io.Reader].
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

// StageFile checks the backup in the named local file, and stages it as [Streams.Stage] does. It sets the fields Staged
// and FirstIndex of the request, so that the request bootstraps a cluster from that backup.
func (s *Streams) StageFile(
	ctx context.Context, env environment.Environment, name string, request *api.BootstrapRequest,
) error {
	file, err := environment.Open(env.Files(), name)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // It is only read.
	summary, err := backupfile.Check(file, nil)
	if err != nil {
		return fmt.Errorf("%s %w", name, err)
	}
	request.Staged, err = s.disk.Stage(ctx, io.NewSectionReader(file, 0, int64(summary.Bytes)))
	request.FirstIndex = uint64(summary.FirstIndex(env.TimeOfDay()))
	return err
}
