package requests

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/probe"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server"
	"github.com/driftless-raft/driftless/service/internal/apierror"
	"github.com/driftless-raft/driftless/service/internal/failures"
	"github.com/driftless-raft/driftless/service/internal/hosted"
	"github.com/driftless-raft/driftless/service/internal/operations"
	"github.com/driftless-raft/driftless/service/internal/tracing"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

const (
	pendingBytesMax = 256 << 20
	// requestsMax is how many unary requests are at the server at a time. It answers whole rounds of them at once:
	// without a limit, the goroutines that wake up then would keep the server's own goroutine from running, and a
	// leader from sending its heartbeats.
	requestsMax = 4096
)

// A Proposer is a server that takes the commands of its service, which begin with a header.
type Proposer interface {
	// Propose replicates a command. Unless the term is 0, the server must lead in it.
	Propose(ctx context.Context, command []byte, term raft.Term) ([]byte, error)
	// Calls returns a way to make many requests without a goroutine for each.
	Calls(tell func([]*server.Call)) *server.Calls
}

// Keys is what requests need of the key-value store. Any goroutine may call its methods.
type Keys interface {
	// View returns the present state.
	View() kv.View
	// TimeLeft returns about how long a key of a view has until it expires.
	TimeLeft(view kv.View, key string) time.Duration
	// Usage returns the bytes that are stored, and their limit or 0.
	Usage() (stored, quota int64)
	// Grows reports whether a write stores a new value or a longer one.
	Grows(w operations.Write) bool
	// Reserve reports whether a write acquires a lock that is admitted beyond the quota.
	Reserve(w operations.Write) bool
	// Admitted takes in a write that is about to be proposed.
	Admitted(w operations.Write)
}

// A Config has all that a [Handler] uses.
type Config struct {
	Server    *server.Server
	Proposer  Proposer      // the same server
	ClusterID func() uint64 // of the same server
	Machine   hosted.Machine
	Keys      Keys // nil for a custom machine
	Limits    Limits
	Query     func(ctx context.Context, question []byte) []byte // service.Config.Query, or nil
	Problems  *problems.List
	Traces    *tracing.Tracer // or nil
	Causes    failures.Causes
	Failures  failures.Counter
}

// A Handler answers the writes, reads and queries of one server's clients.
type Handler struct {
	server    *server.Server
	proposer  Proposer
	clusterID func() uint64
	machine   hosted.Machine
	keys      Keys
	limits    Limits
	traces    *tracing.Tracer
	causes    failures.Causes
	failures  failures.Counter
	ended     <-chan struct{}

	inProgress chan struct{} // holds an element for each unary request at the server
	beside     besideQueries
	caughtUp   atomic.Bool // see [Handler.CheckCaughtUp]

	// These become the [conditions] of admission.
	pendingBytes          atomic.Int64
	awaitsVoters, closing atomic.Bool
	hold                  atomic.Pointer[Hold]
}

// New returns the handler of a running server. The context must end with the server.
func New(serving context.Context, c *Config) *Handler {
	return &Handler{
		server: c.Server, proposer: c.Proposer, clusterID: c.ClusterID, machine: c.Machine, keys: c.Keys, limits: c.Limits,
		traces: c.Traces, causes: c.Causes, failures: c.Failures, ended: serving.Done(),
		inProgress: make(chan struct{}, requestsMax),
		beside: besideQueries{
			answer: c.Query, running: make(chan struct{}, besideQueriesMax), serving: serving, problems: c.Problems,
		},
	}
}

// Kind returns which machine the server runs.
func (h *Handler) Kind() hosting.Kind { return h.machine.Described().Kind }

// Limits returns the limits of a custom machine's requests.
func (h *Handler) Limits() Limits { return h.limits }

// Ended returns a channel that is closed when the server has ended.
func (h *Handler) Ended() <-chan struct{} { return h.ended }

// InUse returns the bytes of the commands whose outcome is not known yet, and the number of unary requests at the server.
func (h *Handler) InUse() (pendingBytes, unary int64) {
	return h.pendingBytes.Load(), int64(len(h.inProgress))
}

// Cluster returns the ID of the server's cluster, or the refusal for the clients of a server that belongs to none.
func (h *Handler) Cluster(ctx context.Context) (uint64, error) {
	if cluster := h.clusterID(); cluster != 0 {
		return cluster, nil
	}
	// The status waits for a bootstrap that is in progress, and reports a server that has stopped.
	status, err := h.server.Status(ctx)
	if err != nil {
		return 0, apierror.Of(err)
	}
	if status.Identity.Cluster == 0 && h.awaitsVoters.Load() {
		return 0, awaitingVoters()
	}
	if status.Identity.Cluster == 0 {
		return 0, apierror.Of(&server.Error{Code: raft.EmptyStore})
	}
	return status.Identity.Cluster, nil
}

// ClusterFor is [Handler.Cluster] for a request that names the cluster that it is for. 0 stands for any.
func (h *Handler) ClusterFor(ctx context.Context, requested uint64) (uint64, error) {
	own, err := h.Cluster(ctx)
	if err == nil && requested != 0 && requested != own {
		err = apierror.New(protocol.WrongCluster,
			fmt.Sprintf("this server belongs to cluster %016x, and the request is for cluster %016x", own, requested),
			protocol.ServerCluster, fmt.Sprintf("%016x", own))
	}
	return own, err
}

// acquire waits until the server can take another request. The caller then calls release.
func (h *Handler) acquire(ctx context.Context) error {
	select {
	case h.inProgress <- struct{}{}:
		return nil
	case <-ctx.Done():
		return apierror.Of(&server.Error{Err: context.Cause(ctx)})
	case <-h.ended:
		return apierror.Of(&server.Error{Err: server.ErrClosed})
	}
}

func (h *Handler) release() {
	if probe.Enabled {
		probe.Invariant(len(h.inProgress) > 0, "only a request in progress releases its place at the server")
	}
	<-h.inProgress
}
