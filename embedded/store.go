package embedded

import "github.com/driftless-raft/driftless/raft"

// A Store is the log storage of a [Node], which holds its log and its snapshots. The types nor.Log and memory.Blocks
// implement Store. See storage/README.md for how to write another implementation.
type Store interface {
	raft.Storage
	// TakeSnapshot stages a snapshot. The argument state is the state machine's state after it has applied the entry at
	// index. TakeSnapshot must copy the state, because the node reuses the buffer. It fills in taken with the
	// description for [raft.Driver.Compact], which the node calls next, or returns false if the state can't be stored.
	//
	// Compact may refuse, so the current snapshot must stay unchanged until a [raft.WriteSnapshot].
	TakeSnapshot(index raft.Index, state []byte, taken *raft.Snapshot) bool
	// LoadSnapshot copies the current snapshot to into and returns its length, or 0 if the snapshot does not fit or is
	// corrupt.
	LoadSnapshot(into []byte) int
	// Maintain does one step of background work, such as erasing the next sector,
	// and reports whether more remains.
	Maintain() bool
}

// A Variable is an empty type whose method returns log storage that is held in a package variable. See [StoreIn] for an
// example.
type Variable[S Store] interface{ Store() S }

// StoreIn is a [Store] that forwards every call to the log storage that the [Variable] V returns. It is an empty type,
// which saves flash on a board: see [Dependencies].
//
//	var log nor.Log
//
//	type inFlash struct{}
//
//	func (inFlash) Store() *nor.Log { return &log }
//
//	deps.Store = embedded.StoreIn[inFlash, *nor.Log]{}
type StoreIn[V Variable[S], S Store] struct{}

func (StoreIn[V, S]) store() S {
	var in V
	return in.Store()
}

// Stored implements [raft.Storage].
func (s StoreIn[V, S]) Stored(into *raft.Stored) { s.store().Stored(into) }

// Header implements [raft.Storage].
func (s StoreIn[V, S]) Header(i raft.Index) (raft.Term, raft.EntryKind, uint32, bool) {
	return s.store().Header(i)
}

// Configuration implements [raft.Storage].
func (s StoreIn[V, S]) Configuration(i raft.Index, into *raft.Configuration) bool {
	return s.store().Configuration(i, into)
}

// Entries implements [raft.Storage].
func (s StoreIn[V, S]) Entries(first, last raft.Index, maxBytes uint32, into []raft.Entry) int {
	return s.store().Entries(first, last, maxBytes, into)
}

// Chunk implements [raft.Storage].
func (s StoreIn[V, S]) Chunk(offset uint64, length uint32) []byte {
	return s.store().Chunk(offset, length)
}

// Intact implements [raft.Storage].
func (s StoreIn[V, S]) Intact(snapshot *raft.Snapshot) bool { return s.store().Intact(snapshot) }

// Room implements [raft.Storage].
func (s StoreIn[V, S]) Room() raft.Room { return s.store().Room() }

// Write implements [raft.Storage].
func (s StoreIn[V, S]) Write(w *raft.Write) { s.store().Write(w) }

// Durable implements [raft.Storage].
func (s StoreIn[V, S]) Durable() (uint64, raft.Code) { return s.store().Durable() }

// TakeSnapshot implements [Store].
func (s StoreIn[V, S]) TakeSnapshot(i raft.Index, state []byte, taken *raft.Snapshot) bool {
	return s.store().TakeSnapshot(i, state, taken)
}

// LoadSnapshot implements [Store].
func (s StoreIn[V, S]) LoadSnapshot(into []byte) int { return s.store().LoadSnapshot(into) }

// Maintain implements [Store].
func (s StoreIn[V, S]) Maintain() bool { return s.store().Maintain() }
