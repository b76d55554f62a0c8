package server

import (
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/history"
)

// An Error says why a request to a [Server] has failed, and whether the request may have taken effect anyway. Use
// [errors.As] to get its fields, and [errors.Is] to test for a cause, such as [ErrNotLeader] or [context.Canceled].
type Error struct {
	// Code is the reason in the terms of the Raft core, such as [raft.NotLeader]. It is [raft.OK] if Err alone gives
	// the reason.
	Code raft.Code
	// Unknown reports that the outcome is unknown: the request may have taken effect, or may still take effect later.
	// If you repeat such a command, it may be applied twice. If Unknown is false, the request has had no effect and
	// never will.
	Unknown bool
	// Leader is the ID of the leader, to which you can send the request instead. It is 0 if the error names no leader,
	// for example during an election.
	Leader raft.ID
	// LeaderAddress is the leader's [Config.ClientAddress]. It is empty if the leader or its address is not known.
	LeaderAddress string
	// Err is the underlying cause, such as [ErrBusy] or the error of the request's context. It is nil if Code alone
	// gives the reason.
	Err error
}

// These errors are causes that an [Error] may wrap. Test for them with [errors.Is].
var (
	// ErrClosed means that the server has stopped, either because of [Server.Close] or for the reason that
	// [Server.Wait] returns. A command that was in flight may still take effect, which [Error.Unknown] reports.
	ErrClosed = errors.New("the server has stopped")
	// ErrNotLeader means that the request was refused because this server is not the leader. The request has had no
	// effect, so you can safely repeat it at the server that [Error.Leader] names, or after an election. An error whose
	// outcome is unknown never matches ErrNotLeader.
	ErrNotLeader = errors.New("this server is not the leader")
	// ErrBusy means that the server can't accept the request at the moment, usually because it is overloaded. The
	// request has had no effect, so you can repeat it after a backoff.
	ErrBusy = errors.New("too many requests are waiting")
	// ErrSuperseded means that the leader has changed, and that another leader's entry was committed in place of the
	// command. The command will never be applied, so you can safely propose it again.
	ErrSuperseded = errors.New("another entry was committed in its place")
	// ErrReplacedBySnapshot means that the server has loaded a snapshot that covers the command's position in the log,
	// instead of applying the entry there. The outcome is unknown: only the state machine's data can show whether the
	// command was applied.
	ErrReplacedBySnapshot = errors.New("a snapshot has taken the entry's place")
	// ErrTooLarge means that a command was refused because it is longer than [Config.CommandBytes].
	ErrTooLarge = errors.New("the command is too long")
	// ErrNothingToCompact means that [Server.Compact] has taken no snapshot, because no entry was applied since the
	// last snapshot.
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

// Error returns a message that says whether the request has certainly failed, why, and which server is the leader.
func (e *Error) Error() string {
	text := "refused"
	if e.Unknown {
		text = "it may or may not have happened"
	}
	// The words of these two codes fit only a configuration that the core has refused, which has no other reason.
	if e.Code != raft.OK && (e.Code != raft.BadConfiguration && e.Code != raft.NotCaughtUp || e.Err == nil) {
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

// Unwrap returns [Error.Err].
func (e *Error) Unwrap() error { return e.Err }

// Is makes [errors.Is] match [ErrNotLeader] if the request was refused because this server is not the leader.
func (e *Error) Is(target error) bool {
	// Together with an Err, the code NoLeader means that the server lacks data, which can happen to a leader too.
	isNotLeader := e.Code == raft.NotLeader || (e.Code == raft.NoLeader && e.Err == nil)
	return target == ErrNotLeader && isNotLeader && !e.Unknown
}

// init keeps one request's error from being matched in another's, when it is the cause that ended a shared context.
func init() {
	protocol.DeclareOutcomeType[*Error]()
	protocol.DeclareOutcome(ErrNotLeader)
}

// ErrOldCopy means that a server's data directory was replaced by an older copy, such as a volume snapshot. The server
// has forgotten votes or acknowledged entries that the other members rely on (§3.8 of the Raft dissertation), so it
// must not take part in the cluster any more. The error of [New] or [Server.Wait] wraps ErrOldCopy. Replace the server,
// as docs/recover/one-server.md describes.
var ErrOldCopy = history.ErrOldCopy

// ErrDirectoryRemoved means that a server has stopped because its data directory was removed or emptied while it was
// running, so that nothing it wrote would have survived a restart. The error of [Server.Wait] wraps
// ErrDirectoryRemoved.
var ErrDirectoryRemoved = history.ErrDirectoryRemoved

// ErrDiverged means that a server has stopped because its data differs from the data of a majority, for example because
// the state machine is not deterministic. The error of [Server.Wait] wraps ErrDiverged. See [Config.StableResponses]
// for what the servers compare.
var ErrDiverged = divergence.ErrDiverged
