package raft

// Clock is a node's source of time and randomness.
type Clock interface {
	// Now is monotonic. A counter that wraps, such as a 32-bit one, must be extended to
	// 64 bits: if time goes back, the node's timers stand still and its lease does not end.
	Now() Instant
	// Jitter returns a uniformly random duration below limit. It sets the next election
	// timeout, and picks the peer to fetch a damaged entry from. It is the only
	// randomness in Raft (§3.4), and must differ between nodes and between starts:
	// servers with equal jitter start every election together, and none wins. And a
	// node that restarts with the same jitter and time numbers its requests as before,
	// so a delayed reply can make a linearizable read stale.
	Jitter(limit Duration) Duration
	// CountsSuspendedTime reports whether Now advances while the machine is suspended, as
	// CLOCK_BOOTTIME does. Leases need it.
	CountsSuspendedTime() bool
}

// Transport carries messages to peers. It may lose, duplicate, reorder and
// delay them, but not change them: the driver has no checksum, as package wire has.
type Transport interface {
	// Send sends a message to the member in To. It must not keep either pointer after it returns, nor the
	// payload's entries, bytes, configuration or snapshot: a queue copies them all. The only Driver method
	// it may call is Receive, as when all servers are in one process; a queue between them keeps the stack short.
	// After a Receive, read both arguments anew: the driver has loaded the payload again, or replaced an outdated message.
	// On a board, and with the tag driftless_board, Send may call no Driver method: Receive panics.
	Send(*Message, *Payload)
}

// WriteKind is what a write changes.
type WriteKind uint8

// The kinds of writes, with the fields of Write each uses.
const (
	// WriteIdentity assigns an empty store to a member: Identity, and Snapshot, which
	// holds the initial configuration.
	WriteIdentity WriteKind = iota + 1
	// WriteHardState replaces the hard state: HardState.
	WriteHardState
	// WriteTruncate removes the entries from Index on.
	WriteTruncate
	// WriteEntries appends Entries right after the last one.
	WriteEntries
	// WriteSnapshot makes the snapshot that the application has taken the current one:
	// Snapshot. The log is kept. The write is durable only when the snapshot's bytes are.
	WriteSnapshot
	// WriteCompact removes the entries up to and including Index, of Term.
	WriteCompact
	// WriteChunk stores a chunk of the leader's snapshot, separately from the current
	// snapshot: Snapshot, Offset, Chunk. Offset 0 starts over.
	WriteChunk
	// WriteInstall makes the received snapshot the current one and removes the whole log:
	// Snapshot.
	WriteInstall
	// WriteInstallKeepLog makes the received snapshot the current one: Snapshot. The log is kept.
	WriteInstallKeepLog
	// WriteRepair restores the data of a damaged entry, whose index and term the store
	// still knows: Entries[0]. The store ignores data that differs from what it lost.
	WriteRepair
)

// Write is one numbered change of the store. After a crash the store holds a
// prefix of the writes it was given, by number, and none of them in part.
type Write struct {
	Number    uint64
	Kind      WriteKind
	Identity  Identity
	HardState HardState
	Index     Index
	Term      Term
	Offset    uint64
	Entries   []Entry
	Snapshot  *Snapshot
	Chunk     []byte
}

// Storage keeps the state that must survive a restart. A write can be read back
// immediately; Durable reports when it is durable. Storage may be synchronous (every
// write is durable when Write returns) or asynchronous. In that case the application
// calls [Driver.Wake] when Durable advances, but not from inside a method of Storage: none may call the driver.
// A store that can't read back a write must return nothing rather than what it held before.
//
// What a store finds when it is opened may be only in the system's cache, if the last process
// died before its sync. Sync it, and the directory, before Durable counts it. Refuse to open if
// a durable write is missing or damaged, unless [Room.Damaged] can report it: a store that
// silently continues with less can make the cluster lose committed entries.
type Storage interface {
	// Stored fills in what the store holds, durable or not. An empty store
	// fills in zeros.
	Stored(*Stored)
	// Header returns the term, kind and data size of the entry at an index, and
	// false where there is none. The driver may take false for compaction, so after a read error Durable must report a failure.
	Header(Index) (Term, EntryKind, uint32, bool)
	// Configuration fills in the ConfigurationChange at an index, and returns
	// false where there is none.
	Configuration(Index, *Configuration) bool
	// Entries reads entries from first up to last into the slice, as many as fit, and
	// returns how many: 0 if it does not hold first. It stops after a ConfigurationChange. It stops before an entry
	// that is from another term, is damaged, or would take the data over maxBytes. The
	// first entry may exceed maxBytes. The data of all of them must stay valid until the next call of the store.
	Entries(first, last Index, maxBytes uint32, into []Entry) int
	// Chunk returns up to length bytes of the current snapshot at offset.
	Chunk(offset uint64, length uint32) []byte
	// Intact reports whether the received snapshot is complete and matches its digest.
	Intact(*Snapshot) bool
	// Room returns the free space and the first damaged entry.
	Room() Room
	// Write starts a write. It must not keep the pointer, or anything it points to, after
	// it returns.
	Write(*Write)
	// Durable returns the highest number such that this write and all earlier ones will
	// survive a crash, and OK. From a failure on it returns another code, and the node
	// stops: cached data cannot be trusted after a failed sync. Numbers continue from
	// [Stored.Written]: if that begins anew when the store is opened, so must this one.
	Durable() (uint64, Code)
}
