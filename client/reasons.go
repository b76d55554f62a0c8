package client

import "github.com/driftless-raft/driftless/internal/protocol"

// These are the values of [Error.Reason]. Each is its name in capitals, so ReasonNoLeader is "NO_LEADER".
// docs/reference/errors.md says what each means, and what to do about it.
const (
	ReasonNotLeader        = protocol.NotLeader
	ReasonNoLeader         = protocol.NoLeader
	ReasonLeaderChanged    = protocol.LeaderChanged
	ReasonBusy             = protocol.Busy
	ReasonLogFull          = protocol.LogFull
	ReasonStopped          = protocol.Stopped
	ReasonNoCluster        = protocol.NoCluster
	ReasonOutcomeUnknown   = protocol.OutcomeUnknown
	ReasonTimedOut         = protocol.TimedOut
	ReasonCancelled        = protocol.Cancelled
	ReasonBadKey           = protocol.BadKey
	ReasonValueTooLong     = protocol.ValueTooLong
	ReasonResponseTooLong  = protocol.ResponseTooLong
	ReasonWrongMachine     = protocol.WrongMachine
	ReasonBadRequest       = protocol.BadRequest
	ReasonSessionEnded     = protocol.SessionEnded
	ReasonSessionOvertaken = protocol.SessionOvertaken
	ReasonForgotten        = protocol.Forgotten
	ReasonTooSlow          = protocol.TooSlow
	ReasonChangePending    = protocol.ChangePending
	ReasonNotCaughtUp      = protocol.NotCaughtUp
	ReasonNoQuorum         = protocol.NoQuorum
	ReasonRestoring        = protocol.Restoring
	ReasonQuotaExceeded    = protocol.QuotaExceeded
	ReasonTooManyMembers   = protocol.TooManyMembers
	ReasonBadMembers       = protocol.BadMembers
	ReasonNoSuchMember     = protocol.NoSuchMember
	ReasonOtherCluster     = protocol.OtherCluster
	ReasonWrongCluster     = protocol.WrongCluster
	ReasonSnapshotPending  = protocol.SnapshotPending
	ReasonBadBackup        = protocol.BadBackup
	ReasonNotUpgraded      = protocol.NotUpgraded
	ReasonNotOperator      = protocol.NotOperator
	ReasonNotAllowed       = protocol.NotAllowed
	ReasonInternal         = protocol.Internal
)
