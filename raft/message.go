package raft

// MessageKind is the type of a message.
type MessageKind uint8

// The kinds of messages. [Message] lists the fields that each uses. In the dissertation
// Vote is RequestVote, Append and Heartbeat are AppendEntries, and SnapshotChunk is
// InstallSnapshot. FetchEntry, which repairs a damaged entry, is not in it.
const (
	PreVote MessageKind = iota + 1
	PreVoteReply
	Vote
	VoteReply
	Append
	AppendReply
	Heartbeat
	HeartbeatReply
	SnapshotChunk
	SnapshotReply
	TimeoutNow
	ReadIndex
	ReadIndexReply
	FetchEntry
	FetchEntryReply
)

// Message is one message between two members. Every kind uses Cluster, From, To and Term.
// The other fields depend on the kind, and are zero if they are not listed for it:
//
//	PreVote, Vote   Index, LogTerm   lastLogIndex, lastLogTerm
//	                Force            Vote only: a leadership transfer
//	their replies   Reject           the vote is denied
//	Append          Index, LogTerm   prevLogIndex, prevLogTerm
//	                Last, EntryTerm  the last entry's index, and the term of all entries
//	                Commit           leaderCommit
//	                Round            the attempt
//	                Probe            reply even if there are no entries
//	                Bytes, Configured, Unmeasured: see the fields
//	AppendReply     Index            the last matching index, or the rejected prevLogIndex
//	                Reject           the previous entry does not match
//	                Last, LogTerm    with Reject: the last entry that may match
//	                Full             the entries did not fit
//	                Round            the attempt, echoed
//	Heartbeat       Round, Stamp     the heartbeat round and its start time
//	                Commit           leaderCommit, capped at the peer's match index
//	                Offset           with leases: how long not to vote, in nanoseconds
//	HeartbeatReply  Round, Stamp     echoed
//	                Index            the last durable index
//	                Last, LogTerm    the last entry
//	                Full             the log has no room
//	                Reject           the sender does not support a lease that long
//	                Probe            set by the leader's transport: the heartbeat has overtaken entries or chunks
//	SnapshotChunk   Index, LogTerm   the snapshot's last entry
//	                Offset, Bytes    the chunk's position and size
//	                Round            the attempt
//	SnapshotReply   Index, LogTerm   the snapshot's last entry
//	                Offset           the position of the next chunk to send
//	ReadIndex       Round            the follower's number for the request
//	ReadIndexReply  Round, Index     that number, and the read index
//	                Reject           the sender is not this follower's leader
//	FetchEntry      Index, LogTerm   the damaged entry
//	                Probe            do not send a snapshot instead
//	FetchEntryReply Index, LogTerm   the entry, whose size is Bytes
//	                Reject           the entry is compacted
//
// All kinds share one flat struct, so that messages fit into fixed arrays without a heap.
// They share fields because a board keeps many messages in little RAM. The padding is left
// to the compiler: TinyGo copies a padded struct with memcpy, and any other field by field.
type Message struct {
	Kind MessageKind
	// Reject marks a negative reply.
	Reject bool
	// Full reports that the follower's log is out of room.
	Full bool
	// Force overrides leader stickiness: the leader asked for this election (§3.10).
	Force bool
	// Probe changes how an Append, a FetchEntry or a HeartbeatReply is answered.
	Probe bool
	// Configured marks an Append whose last entry is a ConfigurationChange.
	Configured bool
	// Unmeasured marks an Append whose entries' sizes the node does not know. The driver
	// clears it, may send fewer entries, and reports how many with an EntriesSent input.
	Unmeasured bool

	// Bytes is the size of the entries' data, or of the snapshot chunk.
	Bytes uint32

	Cluster uint64
	From    Member
	To      Member
	// Term is the sender's term. In a PreVote, and in a PreVoteReply that grants it, it
	// is the term that the candidate would campaign in.
	Term      Term
	Index     Index
	LogTerm   Term
	Last      Index
	EntryTerm Term
	Commit    Index
	// Round matches a reply to its request. An attempt is counted each time the leader
	// starts over with a peer. Late or duplicated replies to earlier attempts must not
	// start new ones.
	Round uint64
	// Stamp is a time on the leader's clock.
	Stamp  Instant
	Offset uint64
	// After is the write that must be durable before the message leaves. It is not sent.
	After uint64
}

// Payload is the data that accompanies a message. It is valid until the call it is passed
// to returns.
type Payload struct {
	Entries  []Entry   // of an Append or a FetchEntryReply
	Snapshot *Snapshot // of a SnapshotChunk
	Chunk    []byte    // of a SnapshotChunk
}
