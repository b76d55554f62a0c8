package bulk

import (
	"context"
	"io"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/requests"
)

// A Disk is the part of a server that reads and stores bulk data. [hosting.Server] implements it, and documents its
// methods.
type Disk interface {
	ClusterID() uint64
	Backup(ctx context.Context, mode raft.ReadMode, to func(raft.Index) io.Writer) error
	Stage(ctx context.Context, backup io.Reader) (id string, err error)
	Recording(age time.Duration, journals []uint64, send func(name string, content []byte) error) error
}

// Streams implements the Backup method of [api.ClusterServer], and all of [api.RecoveryServer] and
// [api.FlightRecorderServer]. It is safe for concurrent use.
type Streams struct {
	api.UnimplementedRecoveryServer
	api.UnimplementedFlightRecorderServer
	server   *server.Server
	disk     Disk
	requests *requests.Handler
}

// New returns the streams of the server own. disk and handler must belong to the same server.
func New(own *server.Server, disk Disk, handler *requests.Handler) *Streams {
	return &Streams{server: own, disk: disk, requests: handler}
}
