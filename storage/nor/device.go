package nor

// A Device is a NOR flash, or a part of one. It has the shape of TinyGo's
// machine.BlockDevice.
type Device interface {
	// ReadAt reads bytes from the chip, past any cache: the log finds unstable bits by
	// reading them repeatedly, and checks a write by reading it back. It must fill p, or return an error.
	ReadAt(p []byte, off int64) (int, error)
	// WriteAt programs whole blocks. The log programs a block at most once
	// between erases. A write may cross the boundary of a page: split it if the chip would wrap around.
	WriteAt(p []byte, off int64) (int, error)
	// Size is in bytes.
	Size() int64
	// WriteBlockSize is the size of a block in bytes: a power of two up to 32. Keep it while a board may
	// go back to 0.6.0, which can drop records that were written with another size.
	WriteBlockSize() int64
	// EraseBlockSize is the size of a sector in bytes.
	EraseBlockSize() int64
	// EraseBlocks erases sectors, which sets all their bits.
	EraseBlocks(start, count int64) error
}

// A Sector is the in-memory state of a flash sector.
type Sector struct {
	sequence uint32 // 0: it may be erased
	end      uint32 // offset of the end of its records; 0 if it is not part of the log
}

// worn is the sequence of a sector that has failed since the log was opened.
const worn = 1<<32 - 1

// An Address is the flash address of an entry or a snapshot piece.
type Address uint32

// lost marks the address of a record whose body can't be read.
const lost Address = 1 << 31

// Memory holds the buffers and limits of a [Log]. A program without a heap
// declares the arrays as variables. The limits should be the same on all
// servers.
type Memory struct {
	// Sectors has an element for each sector the log may use, from the first on: at least
	// 4. It can't be changed once the flash holds a log.
	Sectors []Sector
	// Entries has an element for each entry that the log can hold.
	Entries []Address
	// Bytes is how much data all entries together can have.
	Bytes uint32
	// Configurations is how many configuration changes the log can hold: at
	// least two, because a change appends a joint configuration and its
	// successor.
	Configurations uint32
	// SnapshotBytes is the size of the largest snapshot.
	SnapshotBytes uint32
	// Pieces has an element for each piece of the present snapshot, and of one that is
	// being taken or received: at least as many as the largest has chunks.
	Pieces [2][]Address
	// UserDataBytes is how many bytes [Log.WriteUserData] may be given.
	UserDataBytes uint32
	// Buffer holds the result of a read until the next call. It must fit an
	// entry's data, the entries of a message, a chunk, and a snapshot piece.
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
