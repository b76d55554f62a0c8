package raft

// Clock is a node's source of time and randomness.
type Clock interface {
	// Now returns the current time, which must never decrease. A counter that wraps, such as a 32-bit one, must be
	// extended to 64 bits: if time goes back, the node's timers stand still and its read lease does not end.
	Now() Instant
	// Jitter returns a uniformly random duration below limit. It is the core's only source of randomness, and sets the
	// next election timeout (§3.4), picks the peer to ask for a damaged entry, and seeds the numbers of ReadIndex
	// requests.
	//
	// The values must differ between nodes, because servers with equal jitter start their elections together and split
	// the vote. They must also differ between starts. A node that restarts with the same jitter and time reuses its
	// request numbers, so a delayed reply could make a linearizable read stale.
	Jitter(limit Duration) Duration
	// CountsSuspendedTime reports whether Now advances while the machine is suspended, as CLOCK_BOOTTIME does.
	// [Settings.LeaseReads] requires such a clock.
	CountsSuspendedTime() bool
}

// Transport carries messages to peers. It may lose, duplicate, reorder and delay messages, but must not corrupt them,
// because the driver checks no checksum. Package wire provides an encoding that has a checksum.
type Transport interface {
	// Send sends a message to the member in To. After Send returns, the driver reuses both arguments and everything
	// that they point to, so a transport that queues messages must copy the entries, bytes, configuration and snapshot.
	//
	// The only Driver method that Send may call is Receive, as when all servers are in one process, although a queue
	// between the servers keeps the stack shorter. After such a call, read both arguments again, because the driver has
	// reloaded the payload, or has replaced a message that is out of date. On a microcontroller, and with the build tag
	// driftless_board, Send must not call any Driver method, and a call of Receive from Send panics.
	Send(*Message, *Payload)
}

// WriteKind is what a write changes.
type WriteKind uint8

// The kinds of writes. Each comment names the fields of [Write] that the kind uses.
const (
	// WriteIdentity assigns an empty store to the member in Identity. Snapshot holds the initial configuration.
	WriteIdentity WriteKind = iota + 1
	// WriteHardState replaces the stored hard state with HardState.
	WriteHardState
	// WriteTruncate removes the entries from Index on.
	WriteTruncate
	// WriteEntries appends Entries right after the last stored entry.
	WriteEntries
	// WriteSnapshot makes Snapshot, which the application has taken, the current snapshot. The log is kept. The write
	// is durable only once the snapshot's bytes are durable too.
	WriteSnapshot
	// WriteCompact removes the entries up to and including Index. Term is the term of the entry at Index.
	WriteCompact
	// WriteChunk stores Chunk at Offset of Snapshot, which the leader is sending. The current snapshot is not affected.
	// Offset 0 begins a new transfer.
	WriteChunk
	// WriteInstall makes Snapshot, which has been received in chunks, the current snapshot, and removes the whole log.
	WriteInstall
	// WriteInstallKeepLog makes Snapshot, which has been received in chunks, the current snapshot, and keeps the log.
	WriteInstallKeepLog
	// WriteRepair restores the data of a damaged entry from Entries[0]. The store still knows the entry's index and
	// term. It ignores the write if the new data differs from the lost data, which it can tell from a checksum, for
	// example.
	WriteRepair
)

// Write is one numbered change of the store. Writes are atomic and ordered: after a crash, the store must hold all
// writes up to some number, and no part of any later write.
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

// Storage keeps the state that must survive a restart. A write can be read back immediately, and Durable reports when
// the write is durable. A store that cannot read back a write must return nothing, and never the data that the write
// replaced.
//
// A storage may be synchronous, so that every write is durable when Write returns, or asynchronous. With an
// asynchronous storage, the application calls [Driver.Wake] whenever the result of Durable changes. No method of
// Storage may call the driver.
//
// If the last process died before its sync, the data that a store finds when it is opened may be only in the operating
// system's cache. Sync the data and its directory before Durable counts that data. Refuse to open if a durable write is
// missing or damaged, unless [Room.Damaged] can report the damage, because a store that silently continues with less
// data can make the cluster lose committed entries.
type Storage interface {
	// Stored fills in what the store holds, durable or not. An empty store
	// fills in zeros.
	Stored(*Stored)
	// Header returns the term, kind and data size of the entry at the given index, or false if there is no such entry.
	// The driver may take false to mean that the entry is compacted, so if Header fails because of a read error,
	// Durable must report a failure.
	Header(Index) (Term, EntryKind, uint32, bool)
	// Configuration fills in the configuration of the ConfigurationChange entry at the given index. It returns false if
	// there is no such entry.
	Configuration(Index, *Configuration) bool
	// Entries reads the entries with indexes in [first, last] into the slice, or as many as fit, and returns how many it
	// has read. It returns 0 if the store has no entry whose index is first.
	//
	// It stops after a ConfigurationChange. It stops before an entry that is from another term, is damaged, or would
	// take the total data over maxBytes, although the first entry alone may exceed maxBytes. The entries' data must
	// stay valid until the next call of the store.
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
	// Durable returns the highest [Write.Number] such that this write and all earlier writes will survive a crash. The
	// second result is OK as long as the store works. Once a write or a sync has failed, every later call must return
	// an error code, such as [StorageFailed]. The node then stops, because cached data cannot be trusted after a failed
	// sync.
	//
	// The driver numbers new writes from [Stored.Written] + 1 on, and compares those numbers with the result of
	// Durable. So a store that restarts Written at zero when it is opened must restart the result of Durable at zero
	// too.
	Durable() (uint64, Code)
}
