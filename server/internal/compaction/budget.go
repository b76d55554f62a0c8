package compaction

// A Budget decides whether a snapshot that is being written still fits on the disk. The size of a streamed snapshot is
// not known in advance, so the decision is repeated for each write.
type Budget struct {
	// Bytes is the size of the snapshot so far, or its whole size if that is known.
	Bytes uint64
	// FreeAtStart is how many bytes of the disk were free when the snapshot began.
	FreeAtStart uint64
	// OfDatabase is set if the state machine has a database. The database probably writes to the same disk, and the
	// server ends if such a write fails.
	OfDatabase bool
}

// ReserveBytes returns how much of the disk the snapshot must leave free. A larger database takes longer to save, and
// grows more meanwhile. The log needs no reserve, because it has allocated its space ahead.
func (b Budget) ReserveBytes() uint64 {
	if !b.OfDatabase {
		return MarginBytes / 4
	}
	return 1<<20 + min(b.Bytes/8, 256<<20)
}

// NeededBytes returns how much space must be free before the snapshot begins.
func (b Budget) NeededBytes() uint64 { return b.Bytes + b.ReserveBytes() }

// Allows reports whether the next write of the snapshot may go to the disk. lastBytes is the length of that write,
// which Bytes already includes, and free is the disk's present free space. Both free and FreeAtStart are checked: free
// shows what others have written meanwhile, but not the parts of the snapshot that are still on their way to the disk.
func (b Budget) Allows(lastBytes, free uint64) bool {
	return b.NeededBytes() <= b.FreeAtStart && lastBytes+b.ReserveBytes() <= free
}
