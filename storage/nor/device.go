package nor

// A Device is a NOR flash chip, or a region of a chip. Its methods match TinyGo's machine.BlockDevice. In this package,
// a block is the unit of programming, and a sector is the unit of erasing. Each method must block until its operation
// is complete.
type Device interface {
	// ReadAt reads from the chip at the byte offset off. It must fill p or return an error. It must bypass any cache,
	// because the log finds unstable bits by reading them repeatedly, and checks a write by reading it back.
	ReadAt(p []byte, off int64) (int, error)
	// WriteAt programs whole blocks at the byte offset off. The log programs a block at most once between erases. A
	// write may cross a page boundary, so split the write if the chip would wrap around within the page.
	WriteAt(p []byte, off int64) (int, error)
	// Size returns the size of the device in bytes.
	Size() int64
	// WriteBlockSize returns the size of a block in bytes, which must be a power of two up to 32.
	WriteBlockSize() int64
	// EraseBlockSize returns the size of a sector in bytes, which must be a multiple of 32.
	EraseBlockSize() int64
	// EraseBlocks erases count sectors, which sets all their bits. The argument start is the number of the first
	// sector, not a byte offset.
	EraseBlocks(start, count int64) error
}

// A Sector is the memory that a [Log] needs for one flash sector: see [Memory.Sectors].
type Sector struct {
	sequence uint32 // orders the sectors of the log; 0 if the sector is free to be erased
	end      uint32 // offset of the end of its records; 0 if it is not part of the log
}

// worn is the sequence of a sector that has failed since the log was opened.
const worn = 1<<32 - 1

// An Address is the flash address of an entry or a snapshot piece.
type Address uint32

// lost marks the address of a record whose body can't be read.
const lost Address = 1 << 31

// Memory holds the buffers and limits of a [Log]. No field has a default. An application without a heap declares the
// underlying arrays as package variables. Use the same limits on all servers of a cluster.
type Memory struct {
	// Sectors has an element for each flash sector that the log may use, starting at the device's first sector. At
	// least 4 are required. The number can't be changed once the flash holds a log.
	Sectors []Sector
	// Entries has an element for each entry that the log can hold.
	Entries []Address
	// Bytes is the maximum total size of the entries' data.
	Bytes uint32
	// Configurations is how many configuration changes the log can hold: at
	// least two, because a change appends a joint configuration and its
	// successor.
	Configurations uint32
	// SnapshotBytes is the maximum size of a snapshot.
	SnapshotBytes uint32
	// Pieces holds the addresses of the pieces in which snapshots are stored: one slice for the current snapshot, and
	// one for a snapshot that is being taken or received. A received snapshot has a piece for each chunk, and a
	// snapshot that is taken locally has pieces of the length of Buffer. Each slice needs an element for every piece of
	// the largest snapshot.
	Pieces [2][]Address
	// UserDataBytes is the maximum length of the data for [Log.WriteUserData]. It may be 0 if the application stores no
	// user data.
	UserDataBytes uint32
	// Buffer holds the result of a read until the next call of the log. It must be large enough for the data of all
	// entries in one message, and for one snapshot chunk. Its length also limits the size of an entry's data and of a
	// snapshot piece.
	Buffer []byte
}

// checkGeometry checks that the flash can hold a full log and still has a
// sector to rotate to.
func (l *Log) checkGeometry() Reason {
	m, d := &l.memory, l.device
	size, block, count := d.EraseBlockSize(), d.WriteBlockSize(), int64(len(m.Sectors))
	if count < 4 || size <= 0 || count*size > d.Size() || count*size > int64(lost) ||
		block <= 0 || block > headerBytes || block&(block-1) != 0 || size%headerBytes != 0 {
		return BadGeometry
	}
	l.sectorBytes, l.blockBytes = uint32(size), uint32(block)
	pieces := int64(min(len(m.Pieces[0]), len(m.Pieces[1])))
	if len(m.Entries) == 0 || m.Configurations < 2 || pieces == 0 || int64(m.SnapshotBytes) > pieces*int64(len(m.Buffer)) {
		return TooLittleMemory
	}
	// Up to one record's size can be wasted at the end of each sector. One
	// extra sector holds only obsolete records.
	usable := size - int64(l.recordBytes(stateBytes)+l.recordBytes(max(uint32(len(m.Buffer)), stateBytes, m.UserDataBytes))+tailBytes)
	needed := int64(len(m.Entries))*(headerBytes+2*block) + int64(m.Bytes) + int64(m.Configurations)*configurationBytes +
		2*(int64(m.SnapshotBytes)+pieces*(headerBytes+2*block))
	if m.UserDataBytes > 0 {
		needed += int64(l.recordBytes(m.UserDataBytes))
	}
	if needed > usable*int64(l.maxSectors()-1) {
		return TooLittleFlash
	}
	return Opened
}

// maxSectors is how many sectors the log may span. It leaves one for the next
// rotation, and one in eight as spares for worn sectors.
func (l *Log) maxSectors() int { return len(l.memory.Sectors) - 1 - len(l.memory.Sectors)/8 }
