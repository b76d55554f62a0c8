package compaction

// A Budget holds the facts about a snapshot that is being written.
type Budget struct {
	Bytes       uint64 // so far, or in all
	FreeAtStart uint64
	OfDatabase  bool // The state machine probably writes to the same disk, and the server ends if that fails.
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

// Allows reports whether the last bytes of the snapshot so far may be written. The disk's present free space shows what
// others have written meanwhile, but not those parts of the snapshot that are still on their way.
func (b Budget) Allows(lastBytes, free uint64) bool {
	return b.NeededBytes() <= b.FreeAtStart && lastBytes+b.ReserveBytes() <= free
}
