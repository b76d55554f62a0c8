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
	// NoRoom: the log or its table of term runs is full, except for the reserve.
	NoRoom
	// TooMuchUncommitted: the limit on uncommitted bytes (MaxUncommittedBytes) or batches
	// is reached. Try again when entries have committed.
	TooMuchUncommitted
	// TooLarge: the proposal has more than MaxBatch entries or more than MaxMessageBytes of data, or a received Append
	// has more than MaxBatch entries. A proposal without any entries gets this code too.
	TooLarge
	// Transferring: leadership is being transferred to Node.
	Transferring
	// ChangePending: the configuration at Index is not yet committed or still
	// joint.
	ChangePending
	// TermNotCommitted: the leader has not yet committed an entry of its term.
	TermNotCommitted
	// NotCaughtUp: Node cannot become a voter yet. It must first be a learner, and catch up with the leader.
	NotCaughtUp
	// NoSlot: MaxMembers slots are taken; remove a member first.
	NoSlot
	// BadConfiguration: there are no voters, or a member is duplicated or has ID 0.
	BadConfiguration
	// NotVoter: Node is not a voter of the configuration.
	NotVoter
	// SnapshotOutOfRange: no snapshot can be taken at Index. The index is not both committed and durable, or is not
	// above the last snapshot, or is so old that the node has forgotten its term or its configuration. A request to
	// compact the log beyond the snapshot gets this code too.
	SnapshotOutOfRange
	// SnapshotPinned: the current snapshot is being sent to Node.
	SnapshotPinned
	// SnapshotPending: the previous snapshot is not yet durable.
	SnapshotPending
	// NoLease: a read by lease is not possible now, or not allowed by Settings.
	NoLease
	// ClockUnfit: LeaseReads needs a clock that counts suspended time.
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
	// LogGap: the entry at Index is missing.
	LogGap
	// TermBelowLog: the stored current term is below Term, which is the term of the log's last entry, at Index.
	TermBelowLog
	// TermsOutOfOrder: the entry at Index has a lower term than the entry before it, or its term contradicts the
	// snapshot.
	TermsOutOfOrder
	// TooManyTermRuns: at Index, the stored log needs more than MaxTermRuns term runs, and the oldest run cannot be
	// dropped because it is not known to be committed.
	TooManyTermRuns
	// StorageFailed: a write or sync failed; what the store holds is known only
	// after a restart.
	StorageFailed
	// Diverged: the node has stopped because of input that no correct peer can have sent. Index and Term say which
	// entry or message was at fault.
	Diverged
	// HasStopped: the node stopped earlier; [Node.Stopped] returns the reason.
	HasStopped
	// NoQuorum: too few voters of the requested configuration are in contact with the
	// leader. Nothing could be committed after the change, not even its reversal.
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
