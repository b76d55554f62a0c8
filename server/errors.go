package server

import (
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/internal/outcome"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/history"
)

// An Error says why a server did not do what it was asked for.
type Error struct {
	// Code is the core's reason, or OK if Err is the reason.
	Code raft.Code
	// Unknown: the request may have taken effect, or may still do so. Otherwise it has not and will not.
	Unknown bool
	// Leader is the server to ask instead, and LeaderAddress its address for clients; zero and
	// empty if they are not known.
	Leader        raft.ID
	LeaderAddress string
	Err           error
}

// What an [Error] may wrap.
var (
	// ErrClosed: the server has been closed, or has stopped for a reason that
	// [Server.Wait] returns.
	ErrClosed = errors.New("the server has stopped")
	// ErrNotLeader: the request was refused because this server does not lead. It has had no effect, so it is safe to
	// repeat at the server that [Error.Leader] names, or after an election. No error with an unknown outcome matches it.
	ErrNotLeader = errors.New("this server is not the leader")
	// ErrBusy: the server is overloaded. Try again later.
	ErrBusy = errors.New("too many requests are waiting")
	// ErrSuperseded: another leader's entry was committed in place of the command.
	ErrSuperseded = errors.New("another entry was committed in its place")
	// ErrReplacedBySnapshot: a snapshot has replaced the entry, so that only the state shows whether it was applied.
	ErrReplacedBySnapshot = errors.New("a snapshot has taken the entry's place")
	// ErrTooLarge: a command is longer than Config.CommandBytes.
	ErrTooLarge = errors.New("the command is too long")
	// ErrNothingToCompact: nothing was applied since the last snapshot.
	ErrNothingToCompact = errors.New("nothing was applied since the last snapshot")
	errAddressTooLong   = errors.New("an address has more than 1,024 bytes")
	errLeaderChanged    = errors.New("the leader has changed")
	errSnapshotRunning  = errors.New("the log is full until the snapshot that is being taken is durable")
	errMajorityFull     = errors.New("a majority of the servers has no space for it")
	errNoStateYet       = errors.New("this server has joined, and has not received the state yet")
	errNoInitialState   = errors.New("this server has not received the cluster's initial state yet")
	errReadMode         = errors.New("unknown read mode: there are Linearizable, Lease and Stale")
	errNotFramed        = errors.New("this server belongs to a service, which takes commands only from clients: use package client, or Service.Apply")
)

// Error says what was refused, whether that is certain, and which server to ask instead.
func (e *Error) Error() string {
	text := "refused"
	if e.Unknown {
		text = "it may or may not have happened"
	}
	if e.Code != raft.OK {
		text += ": " + e.Code.String()
	}
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	if e.Leader != 0 {
		text += fmt.Sprintf("; server %d leads", e.Leader)
	}
	return text
}

// Unwrap returns Err, joined with [ErrNotLeader] where that applies.
func (e *Error) Unwrap() error {
	// With an Err, NoLeader says that the server lacks data, which can happen to a leader too.
	isNotLeader := e.Code == raft.NotLeader || e.Code == raft.NoLeader && e.Err == nil
	if isNotLeader && !e.Unknown {
		return errors.Join(ErrNotLeader, e.Err)
	}
	return e.Err
}

func init() {
	outcome.DeclareType[*Error]()
	outcome.Declare(ErrNotLeader)
}

// ErrOldCopy says that a server's data directory was replaced by an older copy. The server has forgotten votes and
// acknowledged entries that the others rely on (§3.8), and must not take part any more.
var ErrOldCopy = history.ErrOldCopy

// ErrDirectoryRemoved says that a server's data directory was removed or emptied while it ran, so that nothing it writes will be
// there after a restart.
var ErrDirectoryRemoved = history.ErrDirectoryRemoved

// ErrDiverged says that a server has stopped because its data differs from that of a majority.
var ErrDiverged = divergence.ErrDiverged
