package raft

// Code is the reason for a refusal. OK means success.
type Code uint8

// The codes. In their comments, Node, Index and Term are the fields of the [Refusal].
const (
	OK Code = iota
	// NotLeader: only the leader can do this. Node is the leader, if known.
	NotLeader
	// NoLeader: the node knows of no leader to ask.
	NoLeader
	// NoRoom: the request does not fit into the log, or into the node's table of term runs (see [MaxTermRuns]), without
	// using [Settings.Reserve].
	NoRoom
	// TooMuchUncommitted: the uncommitted entries would exceed [Settings.MaxUncommittedBytes], or too many proposals
	// are uncommitted. Try again once some entries have been committed.
	TooMuchUncommitted
	// TooLarge: the proposal has more than MaxBatch entries or more than MaxMessageBytes of data, or a received Append
	// has more than MaxBatch entries. A proposal without any entries gets this code too.
	TooLarge
	// Transferring: the leader is handing over. Either it is transferring leadership to Node, or it has removed itself
	// from the voters and is about to step down, in which case Node may be 0.
	Transferring
	// ChangePending: an earlier membership change is unfinished, because the configuration at Index is uncommitted or
	// is a joint configuration.
	ChangePending
	// TermNotCommitted: the leader has not yet committed an entry of its term.
	TermNotCommitted
	// NotCaughtUp: Node cannot become a voter yet. It must first be a learner, and catch up with the leader.
	NotCaughtUp
	// NoSlot: adding Node would take the old and the new members together above [MaxMembers]. Remove a member first.
	NoSlot
	// BadConfiguration: a requested or stored configuration is invalid, for example because it has no voters, a member
	// is duplicated or has ID 0, or a voter is also a learner.
	BadConfiguration
	// NotVoter: leadership cannot be transferred to Node, because Node is not a voter, or is the leader itself.
	NotVoter
	// SnapshotOutOfRange: no snapshot can be taken at Index. The index is not both committed and durable, or is not
	// above the last snapshot, or is so old that the node has forgotten its term or its configuration. A request to
	// compact the log beyond the snapshot gets this code too.
	SnapshotOutOfRange
	// SnapshotPinned: the current snapshot cannot be replaced yet, because it is being sent to Node.
	SnapshotPinned
	// SnapshotPending: the previous snapshot is not yet durable.
	SnapshotPending
	// NoLease: the leader cannot serve a [Lease] read, because it holds no valid lease now, or [Settings.LeaseReads] is
	// off.
	NoLease
	// ClockUnfit: [Settings.LeaseReads] is on, but the clock does not advance while the machine is suspended (see
	// [Clock.CountsSuspendedTime]).
	ClockUnfit
	// BadSettings: a setting is out of its range.
	BadSettings
	// WrongCluster: the message is from another cluster.
	WrongCluster
	// WrongMember: the message is for another member or incarnation, or comes from another incarnation of this server.
	WrongMember
	// EmptyStore: the store was neither bootstrapped nor joined.
	EmptyStore
	// NotEmpty: the store already belongs to Node.
	NotEmpty
	// CommitBeyondLog: the stored commit index is beyond Index, which is the log's last index.
	CommitBeyondLog
	// LogGap: the stored entry at Index is missing or unreadable, or the stored log does not connect to the snapshot.
	LogGap
	// TermBelowLog: the stored current term is below Term, which is the term of the log's last entry, at Index.
	TermBelowLog
	// TermsOutOfOrder: the entry at Index has a lower term than the entry before it, or its term contradicts the
	// snapshot.
	TermsOutOfOrder
	// TooManyTermRuns: at Index, the stored log needs more than MaxTermRuns term runs, and the oldest run cannot be
	// dropped because it is not known to be committed.
	TooManyTermRuns
	// StorageFailed: the storage has failed, for example in a write or a sync. Only a restart shows which writes have
	// survived.
	StorageFailed
	// Diverged: the node has stopped because of input that no correct peer can have sent. Index and Term say which
	// entry or message was at fault.
	Diverged
	// HasStopped: the node stopped earlier; [Node.Stopped] returns the reason.
	HasStopped
	// NoQuorum: too few voters of the requested configuration are in contact with the leader. After the change, nothing
	// could be committed, not even a change back to the old configuration.
	NoQuorum
)

var codeNames = [...]string{
	OK:                 "ok",
	NotLeader:          "not the leader",
	NoLeader:           "no leader is known",
	NoRoom:             "the log is full",
	TooMuchUncommitted: "too much is uncommitted",
	TooLarge:           "the proposal is too large",
	Transferring:       "leadership is being transferred",
	ChangePending:      "a configuration change is pending",
	TermNotCommitted:   "nothing of this term is committed yet",
	NotCaughtUp:        "the new voter is not a learner that has caught up",
	NoSlot:             "no member slot is free",
	BadConfiguration:   "the configuration is malformed",
	NotVoter:           "not a voter",
	SnapshotOutOfRange: "no snapshot can be taken at this index",
	SnapshotPinned:     "the snapshot is being sent to a peer",
	SnapshotPending:    "the snapshot before is not yet durable",
	NoLease:            "no lease is held",
	ClockUnfit:         "leases need a clock that counts suspended time",
	BadSettings:        "a setting is out of range",
	WrongCluster:       "a message of another cluster",
	WrongMember:        "a message for or from another incarnation",
	EmptyStore:         "the store is empty: bootstrap it or join a cluster",
	NotEmpty:           "the store is not empty",
	CommitBeyondLog:    "the recorded commit index is beyond the log",
	LogGap:             "the log has a gap",
	TermBelowLog:       "the recorded term is below the log's",
	TermsOutOfOrder:    "the log's terms are out of order",
	TooManyTermRuns:    "the log has more term runs than fit",
	StorageFailed:      "the storage failed",
	Diverged:           "input that no correct peer can have sent",
	HasStopped:         "the node has stopped",
	NoQuorum:           "the change would leave too few voters in contact",
}

// String describes the code.
func (c Code) String() string {
	if int(c) < len(codeNames) {
		return codeNames[c]
	}
	return "unknown code"
}

// Refusal is the reason why a call was refused, with details. The comment of each [Code] says which fields describe
// that refusal. Other fields may be set too: for example, most refusals of a request carry the node's current term in
// Term, and its leader in Node.
type Refusal struct {
	Code  Code
	Node  ID
	Index Index
	Term  Term
}
