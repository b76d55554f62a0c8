package raft

// MessageKind is the type of a message.
type MessageKind uint8

// The kinds of messages. [Message] lists the fields that each kind uses. Vote is the dissertation's RequestVote, Append
// and Heartbeat together are AppendEntries, and SnapshotChunk is InstallSnapshot. FetchEntry, which repairs a damaged
// entry, is not in the dissertation.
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

// Message is one message between two members. Every kind uses Cluster, From, To, Term and After. The other fields
// depend on the kind, and are zero if they are not listed for that kind:
//
//	PreVote, Vote   Index, LogTerm   lastLogIndex, lastLogTerm
//	                Force            Vote only: the election is part of a leadership transfer
//	their replies   Reject           the vote is denied
//	Append          Index, LogTerm   prevLogIndex, prevLogTerm
//	                Last, EntryTerm  the last entry's index, and the term that all the entries share
//	                Commit           leaderCommit
//	                Round            the number of the replication attempt
//	                Probe            the follower must reply even if there are no entries
//	                Bytes, Configured, Unmeasured: see the fields
//	AppendReply     Index            the last matching index, or the rejected prevLogIndex
//	                Reject           the consistency check failed, or the request's term is stale
//	                Last, LogTerm    with Reject: the last entry that may match
//	                Full             the entries did not fit
//	                Round            copied from the Append or the SnapshotChunk
//	Heartbeat       Round, Stamp     the heartbeat round and its start time
//	                Commit           leaderCommit, capped at the peer's match index
//	                Offset           with leases: how long the follower must not vote, in nanoseconds
//	HeartbeatReply  Round, Stamp     copied from the Heartbeat
//	                Index            the follower's last durable index, not counting damaged entries
//	                Last, LogTerm    the follower's last entry, durable or not
//	                Full             the follower's log has no room
//	                Reject           the follower might vote sooner than Offset asks
//	                Probe            the heartbeat overtook entries or chunks
//	SnapshotChunk   Index, LogTerm   the snapshot's last entry
//	                Offset, Bytes    the chunk's position and size
//	                Round            the number of the replication attempt
//	SnapshotReply   Index, LogTerm   the snapshot's last entry
//	                Offset           the position of the next chunk to send
//	ReadIndex       Round            the follower's number for the request
//	ReadIndexReply  Round, Index     the request's number, and the read index
//	                Reject           the sender is not the leader, or does not know the follower
//	FetchEntry      Index, LogTerm   the damaged entry
//	                Probe            do not send a snapshot instead
//	FetchEntryReply Index, LogTerm   the entry, whose size is Bytes
//	                Reject           the entry is compacted
//
// All kinds share one flat struct, so that messages fit into fixed arrays without a heap. Some fields have a different
// meaning in each kind, because a microcontroller must keep many messages in little RAM. Don't fill the struct's gaps
// with explicit padding: TinyGo copies a struct that has gaps with memcpy, but copies any other struct field by field,
// which takes more code.
type Message struct {
	Kind MessageKind
	// Reject marks a negative reply.
	Reject bool
	// Full reports that the follower's log is out of room.
	Full bool
	// Force marks a Vote for an election that the leader has asked for, in a leadership transfer (§3.10). A server may
	// grant such a vote even if it has just heard from the leader.
	Force bool
	// Probe has a different meaning in each of three kinds of messages:
	//
	//   - In an Append, it asks the follower to reply even if there are no entries, because the leader is still
	//     searching for the index at which the two logs match.
	//   - In a HeartbeatReply, it says that the heartbeat overtook entries or snapshot chunks, as can happen when they
	//     travel on separate connections. The leader must then not conclude that the data was lost. The leader's own
	//     transport sets the flag when the reply arrives.
	//   - In a FetchEntry, it tells a leader that has compacted the entry not to send its snapshot, because the sender
	//     has already applied the entry and can take a snapshot itself.
	Probe bool
	// Configured marks an Append whose last entry is a [ConfigurationChange].
	Configured bool
	// Unmeasured marks an Append for which the node could not work out how many entries fit into the message, for
	// example because it no longer knows the sizes of committed entries. The driver reads as many entries as fit,
	// clears the flag before it sends the message, and tells the node what it has sent with an [EntriesSent] input.
	Unmeasured bool

	// Bytes is the size of the entries' data, or of the snapshot chunk.
	Bytes uint32

	Cluster uint64
	From    Member
	To      Member
	// Term is the sender's term. In a PreVote, and in a PreVoteReply that grants the pre-vote, it is instead the term
	// in which the candidate would campaign.
	Term      Term
	Index     Index
	LogTerm   Term
	Last      Index
	EntryTerm Term
	Commit    Index
	// Round is a number that a reply copies from its request, so that a late or duplicated reply can be recognized.
	// There are three separate counters:
	//
	//   - In an Append or a SnapshotChunk, Round is the replication attempt, which the leader increments whenever it
	//     starts over with that peer. A reply to an earlier attempt must not make the leader start over again.
	//   - In a Heartbeat, Round is the heartbeat round. A reply proves that the follower still accepted the leader
	//     after that round began, which is what a linearizable read needs to know.
	//   - In a ReadIndex, Round numbers the follower's requests, because the reply to an earlier request may carry an
	//     index that is too old for a later read.
	Round uint64
	// Stamp is the time at which a heartbeat round began, on the leader's clock. A lease is counted from that time.
	Stamp Instant
	// Offset is a byte position in a snapshot. In a Heartbeat, it is instead the time for which the leader's lease
	// needs the follower not to vote, in nanoseconds, or 0 if the leader uses no leases.
	Offset uint64
	// After is the number of the [Write] that must be durable before the driver may send the message. The field is not
	// transmitted.
	After uint64
}

// Payload is the data that accompanies a message. When a payload is passed to a function, it is valid only until that
// function returns.
type Payload struct {
	Entries  []Entry   // the entries of an Append or a FetchEntryReply
	Snapshot *Snapshot // the snapshot to which a SnapshotChunk belongs
	Chunk    []byte    // the bytes of a SnapshotChunk
}
