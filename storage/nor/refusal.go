package nor

// A Reason is why a log can't be opened.
type Reason uint8

// The reasons.
const (
	// Opened means success.
	Opened Reason = iota
	// BadGeometry: see [Device] and [Memory.Sectors].
	BadGeometry
	// TooLittleMemory: [Memory] is invalid, or too small for the stored log.
	TooLittleMemory
	// TooLittleFlash: fewer entries, bytes or smaller snapshots would fit, or more sectors
	// are needed.
	TooLittleFlash
	// OtherFormat: the flash was written in a later version of the format, or with another
	// number of member slots or sectors. A program built like the one that wrote it opens it.
	OtherFormat
	// SectorLost: both headers of a required sector are corrupt.
	SectorLost
	// RecordLost: a record that came before others is damaged beyond use.
	RecordLost
	// EntryLost: an entry is not there, and its index and term can't be known.
	EntryLost
	// SnapshotLost: the snapshot is damaged.
	SnapshotLost
	// Unreadable: the device failed to read.
	Unreadable
	// Worn: no sector is left that can be written.
	Worn
	// OtherPlace: the flash holds a log that is shifted by some sectors. It
	// can be opened at its original offset unless it was overwritten.
	OtherPlace
)

// String describes the reason.
func (r Reason) String() string {
	switch r {
	case Opened:
		return "opened"
	case BadGeometry:
		return "the flash has too few sectors, or blocks of a wrong size"
	case TooLittleMemory:
		return "the log has too little memory"
	case TooLittleFlash:
		return "the log does not fit into the flash"
	case OtherFormat:
		return "the flash was written by a newer program, or by one with other sectors or member slots"
	case SectorLost:
		return "a sector's head is damaged"
	case RecordLost:
		return "a record is damaged"
	case EntryLost:
		return "an entry is lost"
	case SnapshotLost:
		return "the snapshot is damaged"
	case Unreadable:
		return "the flash can't be read"
	case Worn:
		return "the flash is worn out"
	case OtherPlace:
		return "the log in the flash began at another place"
	}
	return "unknown reason"
}

// A Refusal gives the reason that a log cannot be opened, and the byte offset
// in the flash. To recover from corruption, erase the flash and add the server
// as a new member, but only while a majority runs without it.
type Refusal struct {
	Reason Reason
	At     uint32
}
