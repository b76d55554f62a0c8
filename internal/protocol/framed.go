package protocol

import (
	"context"
	"io"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// Framed marks the state machines of package service, whose commands begin with a header, and the user data of the calls
// that have that header. It is here so that packages server and service export nothing for it.
type Framed struct{}

func (Framed) framed() {}

// IsFramed reports whether a value embeds [Framed].
func IsFramed(value any) bool {
	_, is := value.(interface{ framed() })
	return is
}

// Custom marks a [Framed] machine that wraps a program's own, and so is not the key-value store.
type Custom struct{ Framed }

func (Custom) custom() {}

// IsCustom reports whether a value embeds [Custom].
func IsCustom(value any) bool {
	_, is := value.(interface{ custom() })
	return is
}

// An OwnedServer is a server as only its service sees it. Each request names what the service has checked before.
type OwnedServer interface {
	// Propose is that of the server for a command with a header. Unless the term is 0, it is refused in any other.
	Propose(ctx context.Context, command []byte, term raft.Term) ([]byte, error)
	// Change is that of the server. It is refused if the members have changed after the entry that the caller has seen.
	Change(ctx context.Context, c *raft.Configuration, seen raft.Index) error
	// Backup is that of the server. Its writer is chosen once the index of the state is known.
	Backup(ctx context.Context, mode raft.ReadMode, to func(raft.Index) io.Writer) error
	// Recording passes on some journals of the flight recorder, and its summaries up to an age.
	Recording(age time.Duration, journals []uint64, send func(name string, content []byte) error) error
	// TurnedAway records that a request was refused because there are too many.
	TurnedAway()
	// Stage stores a backup at an empty server, in place of an earlier one, and returns its ID.
	Stage(ctx context.Context, backup io.Reader) (id string, err error)
	// BootstrapStaged is Bootstrap for a cluster that begins with the staged backup.
	BootstrapStaged(ctx context.Context, id string, first raft.Index, self *raft.Identity, c *raft.Configuration) error
	// PathTo returns the path to the member with a client address, or nil if there is no link to it.
	PathTo(ctx context.Context, address string) Path
}

// A Path is the way through the network to a member, which all connections to it share.
type Path interface {
	// WriteBeside writes to such a connection, so slowly that heartbeats are not delayed.
	WriteBeside(ctx context.Context, connection io.Writer, data []byte) (int, error)
}

// An Owner is a state machine that is given the server that runs it.
type Owner interface {
	Own(server OwnedServer)
}
