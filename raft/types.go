package raft

// Term is Raft's logical clock (§3.3). Zero is before the first election.
type Term uint64

// Index is a position in the log (§3.5). The first entry has index 1; zero is the empty
// log.
type Index uint64

// Instant is a reading of a node's own monotonic clock, in nanoseconds since an origin
// that the application chooses. It must never go back. With leases it must include the
// time that a machine spends suspended.
type Instant uint64

// Duration is a span of time in nanoseconds.
type Duration uint64

// ID identifies a server in its cluster. Zero means no server.
type ID uint32

// Member is one incarnation of a server: its ID, and a random number drawn when its store
// was created. A server that lost its disk returns with a new incarnation, so that the
// cluster does not rely on votes and entries it has forgotten.
type Member struct {
	ID          ID
	Incarnation uint32
}

// Role is a node's state in its term (§3.3).
type Role uint8

// The roles of a node.
const (
	Follower     Role = iota // answers leaders and candidates
	PreCandidate             // asks whether it could win before it raises its term (§9.6)
	Candidate                // asks for votes in a new term
	Leader                   // replicates the log
	Stopped                  // halted by an error until it is restarted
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

// EntryKind is what an entry of the log is for.
type EntryKind uint8

// The kinds of entries.
const (
	Command             EntryKind = iota // bytes for the state machine
	NoOp                                 // a new leader's first entry (§6.4)
	ConfigurationChange                  // a new cluster configuration (§4)
)

// Entry is a log entry as the driver passes it between the ports. The node never sees
// one: it knows entries by index, term, kind and size.
type Entry struct {
	Index Index
	Term  Term
	Kind  EntryKind
	// Data is a Command's bytes. The caller keeps it unchanged until the call returns. A
	// callee that needs it longer must copy it.
	Data []byte
	// Configuration is set for a ConfigurationChange only, and is valid until
	// the call returns.
	Configuration *Configuration
}

// HardState is what a server must remember across restarts beside its log
// (§3.2): currentTerm and votedFor. The commit index is kept with it so that a
// restart applies sooner; it never exceeds the durable log.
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
	// Configuration is the one in force at Index, and ConfigurationIndex is the index of
	// its entry.
	ConfigurationIndex Index
	Configuration      Configuration
}

// Stored is what a storage holds when a node starts.
type Stored struct {
	Identity  Identity
	HardState HardState
	// Snapshot is the newest one; at index 0 it holds nothing but the
	// configuration given to [Driver.Bootstrap].
	Snapshot Snapshot
	// The log holds the entries after Base, whose term is BaseTerm, up to Last.
	Base     Index
	BaseTerm Term
	Last     Index
	// Written is the number of the last write taken, durable or not.
	Written uint64
}

// Room is the free space in a storage.
type Room struct {
	// Entries is how many more entries fit. Entries of kind NoOp and
	// ConfigurationChange must fit as long as Entries is not zero.
	Entries uint32
	// Bytes is how much data of Commands fits in these entries, in bytes.
	Bytes uint32
	// Damaged is the first stored entry whose data is lost, or 0. Its index and term are
	// known, so the node still votes and follows. It neither campaigns nor applies past
	// the entry until it has fetched the data from a peer.
	Damaged Index
}

// Settings are chosen when a node starts.
type Settings struct {
	// ElectionTimeout is T: elections start after a random time in [T, 2T)
	// without a leader. At least three times Heartbeat.
	ElectionTimeout Duration
	// Heartbeat is the time between a leader's heartbeats (§3.4).
	Heartbeat Duration
	// MaxMessageBytes bounds the data of one Append, and thereby of one
	// proposal, in bytes.
	MaxMessageBytes uint32
	// MaxInflightBytes bounds the data sent to one peer and not acknowledged.
	// At least MaxMessageBytes.
	MaxInflightBytes uint32
	// MaxUncommittedBytes bounds the data of a leader's uncommitted entries;
	// beyond it proposals are refused. At least MaxMessageBytes and below 2³¹.
	MaxUncommittedBytes uint32
	// ChunkBytes is the largest snapshot chunk in one message, in bytes. At least 1.
	ChunkBytes uint32
	// Reserve is how many entries, and how many term runs, are kept for no-ops and for
	// leaving joint configurations, so that a cluster with full logs can still elect a
	// leader. Followers reserve only half, because the same entries can take more space
	// in their stores than in the leader's; they let any configuration change use it. Use
	// 16 or more, except in tests that exhaust it. All servers need the same Reserve and
	// log size.
	Reserve uint32
	// LeaseReads allows reads by lease (§6.4.1). They need a clock that counts suspended
	// time, and the same ElectionTimeout and Heartbeat on all servers. A server that could vote before
	// the lease ends does not count for it. A restart forgets the leases that a server has counted for:
	// before it starts with a shorter ElectionTimeout, keep it stopped for the old one.
	LeaseReads bool
	// MaxClockErrorPPM bounds how much faster or slower than true time any
	// clock in the cluster runs, in parts per million, below 1,000,000.
	MaxClockErrorPPM uint32
	// ChunksInFlight is how many chunks of a snapshot may be sent before the first is acknowledged; 0 stands for 1. More
	// than 1 fills a long link, if the transport keeps the order of messages. Together they have less than 2³¹ bytes.
	ChunksInFlight uint32
	// StallTimeout is how long a write may take until a disk counts as stalled rather than slow. Elections and transfers
	// then allow for slow disks, a leader yields only to a much faster voter, and a learner can be promoted while it
	// trails. Use 20 times ElectionTimeout. It is at least ElectionTimeout, or 0: then all writes
	// must be much shorter than ElectionTimeout.
	StallTimeout Duration
}
