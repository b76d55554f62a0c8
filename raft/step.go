package raft

// InputKind is what happened to a node.
type InputKind uint8

// The kinds of inputs, with the fields of Input each uses.
const (
	// Tick: time has passed; nothing else.
	Tick InputKind = iota
	// Receive: Message has arrived. A Configured Append comes with its last entry's
	// Configuration, a SnapshotChunk with Snapshot.
	Receive
	// Propose: append Count commands with a total size of Bytes.
	Propose
	// Change: change the membership to Configuration's Voters and Learners. Their slots
	// do not matter.
	Change
	// Transfer: transfer leadership to Peer. The zero Member aborts a transfer.
	Transfer
	// Read: compute the read point for a read in Mode.
	Read
	// Failed: the storage has failed with Code.
	Failed
	// Persisted: all writes up to Number are durable.
	Persisted
	// EntriesSent: an Unmeasured Append to Peer carried the entries up to Index, with a total
	// size of Bytes.
	EntriesSent
	// Compact: the application has taken Snapshot (only Index, Digest and Size are used).
	// Once it is durable, discard the log up to Index.
	Compact
	// SnapshotChecked: the received snapshot, Snapshot, is Intact or not.
	SnapshotChecked
	// PeerLost: Peer seems to be gone. It is only a hint.
	PeerLost
)

// Input is one thing that happened to a node.
type Input struct {
	Kind   InputKind
	Mode   ReadMode
	Intact bool
	Code   Code
	// Room is the storage's current free space. It is set for every kind.
	Room Room
	// Jitter, below Settings.ElectionTimeout, is used if this step draws a new election
	// timeout. It is set for every kind.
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

// Effects is the output of a step. The caller first issues the writes, numbered
// consecutively from FirstWrite, in this order: hard state, truncation, entries, chunk,
// snapshot, repair, compaction. It then sends each message as soon as the write in its
// After field is durable. The hard state, configuration and snapshot to write are in the
// node.
type Effects struct {
	Refusal Refusal

	FirstWrite uint64
	// Truncate removes the entries from this index on, if it is not zero.
	Truncate Index
	// AppendFirst to AppendLast, if not zero, are the entries to append. AppendKind is
	// Command if they come from the input's payload, or the kind of an entry that the
	// node created.
	AppendFirst Index
	AppendLast  Index
	// CompactIndex and CompactTerm, if not zero, are the last entry to discard.
	CompactIndex Index
	CompactTerm  Term

	SaveHardState bool
	AppendKind    EntryKind
	// StoreChunk: store the chunk that came with the input at its offset.
	StoreChunk bool
	// Check: the received snapshot is complete; answer with SnapshotChecked.
	Check bool
	// SaveSnapshot, if not zero, is how the newest snapshot is to be written:
	// WriteInstall, WriteInstallKeepLog or WriteSnapshot.
	SaveSnapshot WriteKind
	// Repair: restore a damaged entry from the input's payload.
	Repair bool
	// WantSnapshot: the log or its table of runs is filling up; take one soon.
	WantSnapshot bool
	// JitterUsed: Input.Jitter was used, draw another for the next input.
	JitterUsed bool

	// Point answers a Read.
	Point ReadPoint

	// Messages holds Count messages: at most one per peer, and one FetchEntry.
	Count    int32
	_        int32
	Messages [MaxMembers - 1]Message
}

// reset empties the effects; the messages beyond Count are not worth clearing.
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

// canSendTo reports whether the effects have room for a message, and hold none to this
// member yet.
func (out *Effects) canSendTo(m Member) bool {
	for i := int32(0); i < out.Count; i++ {
		if out.Messages[i].To == m {
			return false
		}
	}
	return int(out.Count) < len(out.Messages)
}
