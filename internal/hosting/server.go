package hosting

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/internal/recording"
	"github.com/driftless-raft/driftless/raft"
)

// A Server is one as only its service sees it. Each request names what the service has checked before. The parameters
// are the types of package server, which imports this one.
type Server[Call, Calls any] interface {
	// Calls is that of the server for commands with a header. The function must not use the machine.
	Calls(tell func([]*Call)) *Calls
	// Propose is that of the server for a command with a header. Unless the term is 0, it is refused in any other.
	Propose(ctx context.Context, command []byte, term raft.Term) ([]byte, error)
	// Change is that of the server. It is refused if the members have changed after the entry that the caller has seen.
	Change(ctx context.Context, c *raft.Configuration, seen raft.Index) error
	// Backup is that of the server. Its writer is chosen once the index of the state is known.
	Backup(ctx context.Context, mode raft.ReadMode, to func(raft.Index) io.Writer) error
	// Recording passes on some journals of the flight recorder, and its summaries up to an age.
	Recording(age time.Duration, journals []uint64, send func(name string, content []byte) error) error
	// ClusterID returns the ID of the server's cluster, or 0 while it belongs to none. It does not wait.
	ClusterID() uint64
	// Leader returns the one that this server knows, and a channel that is closed when that changes.
	Leader() (Leader, <-chan struct{})
	// TurnedAway records that the service has refused a client. It does not wait.
	TurnedAway(why recording.Kind)
	// FailedAnswer records that a client has got an error, after it had waited for some time. It does not wait.
	FailedAnswer(reason string, took time.Duration)
	// RefusedCertificates returns the counter of the client certificates that the service has refused.
	RefusedCertificates() *atomic.Uint64
	// LimitFirstVersions keeps a cluster that this server is about to create within reach of those that will join it.
	LimitFirstVersions(ctx context.Context, release, machine uint32) error
	// Callbacks returns the goroutines in which the server runs the application's code.
	Callbacks() *Callbacks
	// Problems returns the server's list, to which its service and its program add theirs.
	Problems() *problems.List
	// FirstState returns the fingerprint of a program's machine that has started in its first state, or zero.
	FirstState() firststate.Fingerprint
	// Stage stores a backup at an empty server, in place of an earlier one, and returns its ID.
	Stage(ctx context.Context, backup io.Reader) (id string, err error)
	// BootstrapStaged is Bootstrap for a cluster that begins with the staged backup.
	BootstrapStaged(ctx context.Context, id string, first raft.Index, self *raft.Identity, c *raft.Configuration) error
	// PathTo returns the path to the member with a client address, or nil if there is no link to it.
	PathTo(ctx context.Context, address string) Path
}

// A Leader is that of a term.
type Leader struct {
	Term    raft.Term
	Address string    // for clients; empty if the leader is not known
	Since   time.Time // when the address has last changed
}

// A Path is the way through the network to a member, which all connections to it share.
type Path interface {
	// WriteBeside writes to such a connection, so slowly that heartbeats are not delayed.
	WriteBeside(ctx context.Context, connection io.Writer, data []byte) (int, error)
}

// A Handle leads from a public server to its [Server]. That embeds it under an alias which is not exported.
type Handle[Call, Calls any] struct{ server Server[Call, Calls] }

// HandleOf returns a handle.
func HandleOf[Call, Calls any](s Server[Call, Calls]) Handle[Call, Calls] {
	return Handle[Call, Calls]{s}
}

func (h *Handle[Call, Calls]) owned() Server[Call, Calls] { return h.server }

// ServerOf returns what the handle of a public server leads to.
func ServerOf[Call, Calls any](s interface{ owned() Server[Call, Calls] }) Server[Call, Calls] {
	return s.owned()
}
