// Package protocol holds what clients and servers agree on beside the messages of package api: the reasons of
// errors, the metadata of requests and errors, the limits of keys and values, and the feature levels.
package protocol

import "time"

// The metadata of requests.
const (
	// ForMetadata holds the client address of the member that a request is for. Any other member forwards it.
	ForMetadata = "driftless-for"
	// ForLeader is the value of ForMetadata that stands for the present leader.
	ForLeader = "leader"
	// ClusterMetadata holds the number of the cluster that a request is for, in hexadecimal. Servers of other
	// clusters refuse it.
	ClusterMetadata = "driftless-cluster"
)

// The details of errors: gRPC's ErrorInfo has this domain, one of the reasons below, and metadata.
const (
	ErrorDomain = "driftless"
	// LeaderAddress names the metadata with the leader's client address, if the leader is known.
	LeaderAddress = "address"
	// ServerCluster names the metadata with the number of the server's own cluster, in hexadecimal.
	ServerCluster = "cluster"
	// Begun names the metadata that is present if a failed membership change or leadership transfer may still take
	// effect, in part or in whole.
	Begun = "begun"
)

// The trailers of a failed call repeat details as text, for clients that can't decode an ErrorInfo.
const (
	ReasonTrailer = "driftless-reason"
	LeaderTrailer = "driftless-leader" // the leader's client address
)

// DisputedTrailer is sent after a complete backup whose data may be wrong. It is a trailer because a separate request
// could reach another server, or none.
const DisputedTrailer = "driftless-disputed"

// The reasons of errors. docs/reference/errors.md explains them.
const (
	NotLeader        = "NOT_LEADER"
	NoLeader         = "NO_LEADER"
	LeaderChanged    = "LEADER_CHANGED"
	Busy             = "BUSY"
	LogFull          = "LOG_FULL"
	Stopped          = "STOPPED"
	NoCluster        = "NO_CLUSTER"
	OutcomeUnknown   = "OUTCOME_UNKNOWN"
	TimedOut         = "TIMED_OUT"
	Cancelled        = "CANCELLED"
	BadKey           = "BAD_KEY"
	ValueTooLong     = "VALUE_TOO_LONG"
	ResponseTooLong  = "RESPONSE_TOO_LONG"
	WrongMachine     = "WRONG_MACHINE"
	BadRequest       = "BAD_REQUEST"
	SessionEnded     = "SESSION_ENDED"
	SessionOvertaken = "SESSION_OVERTAKEN"
	Forgotten        = "FORGOTTEN"
	TooSlow          = "TOO_SLOW"
	ChangePending    = "CHANGE_PENDING"
	NotCaughtUp      = "NOT_CAUGHT_UP"
	NoQuorum         = "NO_QUORUM"
	Restoring        = "RESTORING"
	QuotaExceeded    = "QUOTA_EXCEEDED"
	WrongHost        = "WRONG_HOST"
	WrongMethod      = "WRONG_METHOD"
	TooManyMembers   = "TOO_MANY_MEMBERS"
	BadMembers       = "BAD_MEMBERS"
	NoSuchMember     = "NO_SUCH_MEMBER"
	OtherCluster     = "OTHER_CLUSTER"
	WrongCluster     = "WRONG_CLUSTER"
	SnapshotPending  = "SNAPSHOT_PENDING"
	BadBackup        = "BAD_BACKUP"
	NotUpgraded      = "NOT_UPGRADED"
	NotOperator      = "NOT_OPERATOR"
	NotAllowed       = "NOT_ALLOWED"
	NotFound         = "NOT_FOUND"
	Mismatch         = "MISMATCH"
	Internal         = "INTERNAL"
)

// The limits of requests and responses.
const (
	KeyBytesMax = 1 << 10
	// ValueBytesMax also limits the commands, queries and query results of a custom state machine.
	ValueBytesMax = 1 << 20
	// ResponseBytesMax limits a custom state machine's response to a command, because each session keeps its last
	// response.
	ResponseBytesMax = 8 << 10

	// An application may set other limits for its state machine, up to these maximums.
	CommandLimitMax  = 8 << 20
	ResponseLimitMax = 64 << 20
)

// CommandBytesSetting is the name, among the settings in a status, of an application's size limit for commands and
// queries.
const CommandBytesSetting = "command-bytes"

// AccessSetting is the name, among the settings in a status, of the checksum of the access rules in force.
const AccessSetting = "access"

// RunningInterval is how often a server says that it still works on a query.
const RunningInterval = time.Second

// QuotaWarningPercent is the share of the quota from which the log, the status and the console warn.
const QuotaWarningPercent = 80

// A leader admits up to ReservedLocksMax locks beyond its quota, each with up to ReservedLockBytesMax bytes of key and
// value.
const (
	ReservedLocksMax     = 1024
	ReservedLockBytesMax = 1024
)

// DialledByWindow is how long the status of a server without a cluster lists a peer that has dialled it. A peer dials a
// member again within a quarter of this window, or one reconnect delay later if it has nothing to send.
const DialledByWindow = 8 * time.Second

// The kinds of impairments that a server reports. docs/reference/problems.md explains them.
const (
	HungDisk    = "hung-disk"
	FullDisk    = "full-disk"
	SlowDisk    = "slow-disk"
	SlowLink    = "slow-link"
	NarrowLink  = "narrow-link"
	SlowMachine = "slow-machine"
	Overload    = "overload"
)

// Impairments are all kinds, the worst first.
var Impairments = []string{HungDisk, FullDisk, SlowDisk, SlowLink, NarrowLink, SlowMachine, Overload}

// The limits of transactions and of keys that expire.
const (
	// TransactionPartsMax limits the conditions of a transaction, and separately its changes.
	TransactionPartsMax = 128
	// TransactionBytesMax limits the keys and values, with TransactionPartBytes for each part. The longest put fits.
	TransactionBytesMax  = TransactionPartBytes + KeyBytesMax + ValueBytesMax
	TransactionPartBytes = 14

	MinTTL = time.Second
	MaxTTL = 366 * 24 * time.Hour
)

// The first bytes of the store's commands that [CoordinationFeatureLevel] has added.
const (
	TransactCommand = 6
	RenewCommand    = 7
	TickCommand     = 8
)

// DeletionsPerTick is how many overdue keys one tick deletes.
const DeletionsPerTick = 64

// NotSampled is a trace context that asks for no spans. Without it, periodic requests would use up the other
// server's Config.TraceRate.
const NotSampled = "00-00000000000000000000000000000001-0000000000000001-00"

// ConditionalWriteBytes returns how much of [TransactionBytesMax] a write takes, together with a condition on its key. The
// longest keys and values leave no room for the condition.
func ConditionalWriteBytes(key string, value []byte) int {
	return 2*(TransactionPartBytes+len(key)) + len(value)
}

// LeastRestoredIndex is the lowest first index of a restored cluster. A cluster that was never restored does not reach it.
const LeastRestoredIndex = 1 << 44
