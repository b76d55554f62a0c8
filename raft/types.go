package raft

// Term is Raft's logical clock (§3.3). Each election begins a new term, and the term is zero before the first election.
type Term uint64

// Index is a position in the log (§3.5). The first entry has index 1, so the last index of an empty log is zero.
type Index uint64

// Instant is a reading of a node's own monotonic clock, in nanoseconds since an origin that the application chooses. It
// must never go back. With [Settings.LeaseReads], it must include the time that a machine spends suspended.
type Instant uint64

// Duration is a span of time in nanoseconds.
type Duration uint64

// ID identifies a server in its cluster. Zero means no server.
type ID uint32

// Member identifies a server together with the disk that it runs on. The incarnation is a random number that is drawn
// when the server's store is created. A server that has lost its disk returns with a new incarnation, and therefore as
// a different member, so that the cluster does not rely on the votes and entries that the server has forgotten.
type Member struct {
	ID          ID
	Incarnation uint32
}

// Role is a node's state in its term (§3.3).
type Role uint8

// The roles of a node.
const (
	Follower     Role = iota // responds to leaders and candidates
	PreCandidate             // asks whether it could win before it raises its term (§9.6)
	Candidate                // asks for votes in a new term
	Leader                   // replicates the log
	Stopped                  // has halted because of an error, until it is restarted
)

// String returns the role's name.
func (r Role) String() string {
	switch r {
	case Follower:
		return "follower"
	case PreCandidate:
		return "pre-candidate"
	case Candidate:
		return "candidate"
	case Leader:
		return "leader"
	case Stopped:
		return "stopped"
	}
	return "unknown role"
}

// EntryKind says what a log entry contains.
type EntryKind uint8

// The kinds of entries.
const (
	Command             EntryKind = iota // bytes for the state machine
	NoOp                                 // a new leader's first entry (§6.4)
	ConfigurationChange                  // a new cluster configuration (§4)
)

// Entry is a log entry, as the driver passes it between the storage, the transport and the application. The node never
// sees an Entry, because Raft's rules need only an entry's index, term, kind and size.
type Entry struct {
	Index Index
	Term  Term
	Kind  EntryKind
	// Data holds the bytes of a Command. When an entry is passed to a function, Data is valid only until that function
	// returns, so the function must copy any bytes that it keeps.
	Data []byte
	// Configuration is the new configuration, and is used only for a ConfigurationChange. It is valid for as long as
	// Data is.
	Configuration *Configuration
}

// HardState is what a server must remember across restarts, in addition to its log (§3.2): currentTerm and votedFor.
// Raft does not require the commit index to be stored, but a restarted server that knows the index can apply entries
// before it hears from a leader. The stored commit index never exceeds the durable log.
type HardState struct {
	Term   Term
	Vote   Member
	Commit Index
}

// Identity is the cluster and the member that a store belongs to. It is zero for an empty
// store.
type Identity struct {
	Cluster uint64
	Self    Member
}

// Snapshot describes a state machine's state after the entry at Index (§5). The
// application keeps the bytes.
type Snapshot struct {
	Index  Index
	Term   Term
	Digest uint64 // a hash of the bytes; the application chooses the function
	Size   uint64 // in bytes
	// Configuration is the cluster's configuration as of Index, and ConfigurationIndex is the index of the log entry
	// that introduced that configuration.
	ConfigurationIndex Index
	Configuration      Configuration
}

// Stored is what a storage holds when a node starts.
type Stored struct {
	Identity  Identity
	HardState HardState
	// Snapshot is the newest snapshot. Until the first real snapshot is saved, its Index is 0, and it holds only the
	// configuration that was given to [Driver.Bootstrap], or nothing after [Driver.Join].
	Snapshot Snapshot
	// Base is the index of the last entry that compaction has discarded, and BaseTerm is that entry's term. The log
	// holds the entries from Base+1 to Last.
	Base     Index
	BaseTerm Term
	Last     Index
	// Written is the number of the last [Write] that the storage has accepted, whether or not that write is durable.
	Written uint64
}

// Room is the free space in a storage.
type Room struct {
	// Entries is how many more entries fit. As long as Entries is not zero, the storage must accept a NoOp or a
	// ConfigurationChange, even if Bytes is zero.
	Entries uint32
	// Bytes is how many more bytes of command data fit.
	Bytes uint32
	// Damaged is the index of the first entry whose data the storage has lost, or 0 if there is no such entry. The
	// entry's index and term are still known, so the node can vote and follow a leader. Until the node has fetched the
	// data from a peer, it applies nothing from that entry on, and campaigns only as a last resort.
	Damaged Index
}

// Settings are chosen when a node starts.
type Settings struct {
	// ElectionTimeout is how long a follower waits for a silent leader. With a value of T, the follower starts an
	// election after a random time in [T, 2T), unless [Driver.PeerLost] or [Driver.HintAtSilence] makes it start
	// sooner. T must be at least three times Heartbeat.
	ElectionTimeout Duration
	// Heartbeat is the time between a leader's heartbeats (§3.4).
	Heartbeat Duration
	// MaxMessageBytes limits the command data in one Append message, and therefore in one proposal.
	MaxMessageBytes uint32
	// MaxInflightBytes limits the data in the Appends that the leader has sent to one peer without an acknowledgement.
	// The last Append may take the total over the limit. The value must be at least MaxMessageBytes.
	MaxInflightBytes uint32
	// MaxUncommittedBytes limits the data in a leader's uncommitted entries. A proposal that would exceed the limit is
	// refused. It must be at least MaxMessageBytes, and below 2³¹.
	MaxUncommittedBytes uint32
	// ChunkBytes is the largest snapshot chunk in one message, in bytes. It must be at least 1.
	ChunkBytes uint32
	// Reserve is the number of log entries that proposals may not use. A new leader must append a no-op before it can
	// commit anything, so without a reserve, a cluster with full logs could never commit and compact them. The reserve
	// is also used to leave a joint configuration, and the same number of term runs (see [MaxTermRuns]) is set aside.
	//
	// Followers hold back only half of the reserve, because the same entries can take more space in their stores than
	// in the leader's store. Use 16 or more, except in tests that exhaust the reserve. All servers need the same
	// Reserve and the same log size.
	Reserve uint32
	// LeaseReads lets the leader serve reads under a lease, without contacting its followers (§6.4.1). Leases need a
	// clock that counts suspended time, and the same ElectionTimeout and Heartbeat on all servers. A follower whose own
	// settings would let it vote before the lease ends does not count towards the lease.
	//
	// A restarted server has forgotten which leases rely on it, and only waits for one ElectionTimeout before it votes.
	// If you shorten ElectionTimeout, therefore, keep the server stopped for the old timeout, or call
	// [Driver.HonorEarlierLease].
	LeaseReads bool
	// MaxClockErrorPPM bounds how much faster or slower than true time any clock in the cluster runs, in parts per
	// million. The leader shortens its read lease to allow for this error. The value must be below 1,000,000.
	MaxClockErrorPPM uint32
	// ChunksInFlight is how many chunks of a snapshot the leader may send without waiting for an acknowledgement. Zero
	// means 1. A higher value speeds up a transfer over a link with high latency, provided that the transport delivers
	// messages in order. ChunksInFlight times ChunkBytes must be below 2³¹.
	ChunksInFlight uint32
	// StallTimeout is how long the node may wait for its next write to complete before the disk counts as stalled
	// rather than slow. Setting it enables the rules for slow disks: elections and leadership transfers wait for slow
	// writes, a leader whose disk is slow but not stalled hands over only to a much faster voter, and a learner that
	// trails by a steady distance can be promoted.
	//
	// Use 20 times ElectionTimeout. The value must be at least ElectionTimeout, or 0. With 0, all writes must take much
	// less time than ElectionTimeout.
	StallTimeout Duration
}
