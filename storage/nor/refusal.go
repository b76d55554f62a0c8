package nor

// A Reason says why [Log.Open] failed, or is [Opened] if it succeeded.
type Reason uint8

// These are the results of [Log.Open].
const (
	// Opened means success.
	Opened Reason = iota
	// BadGeometry means that the device's block or sector size is not supported (see [Device]), or that
	// [Memory.Sectors] has fewer than 4 elements or more than the device has sectors.
	BadGeometry
	// TooLittleMemory means that the [Memory] is invalid, or too small for the log that is stored in the flash.
	TooLittleMemory
	// TooLittleFlash means that a full log would not fit into the sectors. Provide more sectors, or lower the limits on
	// entries, bytes or snapshots in [Memory].
	TooLittleFlash
	// OtherFormat means that the log was written in a later format version, with another [raft.MaxMembers], or with
	// another number or size of sectors. Firmware that is built like the firmware that wrote the log can still open it.
	OtherFormat
	// SectorLost means that both headers of a required sector are corrupt.
	SectorLost
	// RecordLost means that a record in the middle of the log is corrupt beyond repair.
	RecordLost
	// EntryLost means that an entry is missing, and that its index and term can't be recovered.
	EntryLost
	// SnapshotLost means that the current snapshot is corrupt.
	SnapshotLost
	// Unreadable means that a read from the device failed.
	Unreadable
	// Worn means that no sector is left that can be written.
	Worn
	// WrongOffset means that the flash holds a log that is shifted by some sectors, because the start of the device has
	// moved. The log can still be opened at its original offset, unless it has been overwritten.
	WrongOffset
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
	case WrongOffset:
		return "the log in the flash began at another place"
	}
	return "unknown reason"
}

// A Refusal is the result of [Log.Open]. The zero Refusal means success.
//
// To recover from corruption, erase the flash and add the server as a new member. Do so only while a majority of the
// cluster is running without this server.
type Refusal struct {
	// Reason says why the log could not be opened, or is [Opened].
	Reason Reason
	// At is the byte offset in the flash at which recovery stopped.
	At uint32
}
