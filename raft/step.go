package raft

// InputKind says which event an [Input] describes.
type InputKind uint8

// The kinds of inputs. Each comment names the fields of [Input] that the kind uses.
const (
	// Tick lets the node fire the timers that are due, and send the messages that did not fit into the effects of
	// earlier steps.
	Tick InputKind = iota
	// Receive delivers Message. If the message is an Append that ends with a configuration, Configuration holds that
	// configuration. If it is a SnapshotChunk, Snapshot describes the snapshot.
	Receive
	// Propose asks the leader to append Count commands with a total size of Bytes.
	Propose
	// Change asks the leader to change the membership to the Voters and Learners of Configuration. The slots that they
	// have in Configuration do not matter, because the node assigns slots itself.
	Change
	// Transfer asks the leader to transfer leadership to Peer. The zero Member aborts a transfer.
	Transfer
	// Read starts a read with the consistency that Mode specifies. The node answers with the [ReadPoint] that the read
	// must wait for.
	Read
	// Failed reports that the storage has failed with Code.
	Failed
	// Persisted reports that the [Write] with this Number, and all earlier writes, are durable.
	Persisted
	// EntriesSent follows an Append for which the node has left it to the driver to choose how many entries fit (see
	// [Message.Unmeasured]). It reports that the driver has sent Peer the entries up to Index, with a total size of
	// Bytes.
	EntriesSent
	// Compact reports that the application has taken Snapshot, of which only Index, Digest and Size are used. Once the
	// snapshot is durable, the node discards the log up to the input's Index.
	Compact
	// SnapshotChecked reports in Intact whether Snapshot, which the node has received completely, matches its digest.
	SnapshotChecked
	// PeerLost reports that Peer seems to be gone, so that a follower of Peer can start an election early. The report
	// is only a hint, and may be wrong.
	PeerLost
	// PeersUnfit tells a leader that the members in Unfit could not serve as leader, and that all others could.
	PeersUnfit
)

// Input is one event for [Node.Step], such as a message, a proposal or a completed write.
type Input struct {
	Kind   InputKind
	Mode   ReadMode
	Intact bool
	Code   Code
	Unfit  MemberSet
	// Room is the storage's current free space and its first damaged entry. It is set for every kind of input.
	Room Room
	// Jitter is a random duration below Settings.ElectionTimeout, which the node uses if this step needs randomness, as
	// for a new election timeout. It is set for every kind of input.
	Jitter Duration

	Count         uint32
	Bytes         uint32
	Number        uint64
	Index         Index
	Peer          Member
	Message       Message
	Configuration Configuration
	Snapshot      Snapshot
}

// Effects is the output of a step: what to write, and what to send.
//
// The caller first issues the writes, numbered consecutively from FirstWrite, in this order: hard state, truncation,
// entries, chunk, snapshot, repair, compaction. Effects does not contain the hard state, the configuration or the
// snapshot, so the caller gets them from the node. The caller then sends the messages. Each message must wait until the
// write with the number [Message.After] is durable.
type Effects struct {
	Refusal Refusal

	FirstWrite uint64
	// Truncate, if it is not zero, asks to remove the entries from this index on.
	Truncate Index
	// AppendFirst and AppendLast, if they are not zero, are the first and the last index to append. AppendKind is
	// Command if the entries come from a proposal or a received Append, whatever their own kinds are. Otherwise
	// AppendKind is the kind of the single entry that the node has created.
	AppendFirst Index
	AppendLast  Index
	// CompactIndex and CompactTerm, if they are not zero, ask to discard the log up to and including that entry.
	CompactIndex Index
	CompactTerm  Term

	SaveHardState bool
	AppendKind    EntryKind
	// StoreChunk asks to store the snapshot chunk that came with the input.
	StoreChunk bool
	// Check asks to verify the digest of a snapshot that has been received completely, and to report the result with a
	// SnapshotChecked input.
	Check bool
	// SaveSnapshot, if it is not zero, asks to save the node's snapshot with this kind of write: WriteInstall,
	// WriteInstallKeepLog or WriteSnapshot.
	SaveSnapshot WriteKind
	// Repair asks to restore a damaged entry (see [Room.Damaged]) from the copy in the FetchEntryReply that was just
	// received.
	Repair bool
	// WantSnapshot asks the application to take a snapshot soon, usually because the log is filling up.
	WantSnapshot bool
	// JitterUsed says that the step has used Input.Jitter, so the next input needs a new random value.
	JitterUsed bool

	// Point is the result of a Read input.
	Point ReadPoint

	// The first Count elements of Messages are the messages to send. There is at most one message for each peer, apart
	// from a FetchEntry.
	Count    int32
	_        int32
	Messages [MaxMembers - 1]Message
}

// reset empties the effects for a step whose first write will have the number next. It does not clear Messages, because
// Node.send clears each message when it is used.
func (out *Effects) reset(next uint64) {
	out.Refusal = Refusal{}
	out.FirstWrite = next
	out.Truncate = 0
	out.AppendFirst = 0
	out.AppendLast = 0
	out.CompactIndex = 0
	out.CompactTerm = 0
	out.SaveHardState = false
	out.AppendKind = Command
	out.StoreChunk = false
	out.Check = false
	out.SaveSnapshot = 0
	out.Repair = false
	out.WantSnapshot = false
	out.JitterUsed = false
	out.Point = ReadPoint{}
	out.Count = 0
}

// canSendTo reports whether the effects have room for another message, and hold no message to the member m yet.
func (out *Effects) canSendTo(m Member) bool {
	for i := int32(0); i < out.Count; i++ {
		if out.Messages[i].To == m {
			return false
		}
	}
	return int(out.Count) < len(out.Messages)
}
