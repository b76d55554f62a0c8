package application

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/storage/nor"
)

const (
	flashSectors        = 16
	flashEntries        = 256
	flashBytes          = 16384 // of entries' data
	flashConfigurations = 4     // in the log at a time
	flashPieceBytes     = 256
	flashPieces         = (StateBytes + flashPieceBytes - 1) / flashPieceBytes
)

// The flash log's memory. The linker drops it unless FlashLog is used.
var (
	flash       nor.Log
	flashMemory nor.Memory
	flashDevice eraseCounter
	flashSector [flashSectors]nor.Sector
	flashPlaces [flashEntries]nor.Address
	flashSides  [2][flashPieces]nor.Address
	flashBuffer [flashPieceBytes]byte

	flashSnapshotBytes int // of the log that was opened
)

type inFlash struct{}

// Store implements [embedded.Variable].
func (inFlash) Store() *nor.Log { return &flash }

// NeedsCompaction is [nor.Log.NeedsCompaction].
func (inFlash) NeedsCompaction() bool { return flash.NeedsCompaction() }

// historyStore stores the node's history in the flash log.
type historyStore struct{}

// Sequence implements [embedded.HistoryStore].
func (historyStore) Sequence() uint64 { return flash.Sequence() }

// ReadUserData implements [embedded.HistoryStore].
func (historyStore) ReadUserData(into []byte) bool { return flash.ReadUserData(into) }

// WriteUserData implements [embedded.HistoryStore].
func (historyStore) WriteUserData(state []byte) { flash.WriteUserData(state) }

// FlashLog opens log storage for [Board.Log] in the first sixteen sectors of a NOR flash, so that the board keeps its
// identity and its log across a power failure. An erased flash has no identity. The log has room for 256 entries with
// 16 KiB of data, and for snapshots of [StateBytes]. A board can have only one flash log.
//
// If the refusal's reason is not [nor.Opened], the board stays out of the cluster. If a firmware update caused the
// refusal, the previous firmware can still open the log. Otherwise, erase the flash and add the board as a new member,
// but only while a majority is running without this board.
func FlashLog(d nor.Device) (embedded.Store, nor.Refusal) {
	flashMemory.Sectors, flashMemory.Entries, flashMemory.Bytes = flashSector[:], flashPlaces[:], flashBytes
	flashMemory.Configurations, flashMemory.SnapshotBytes = flashConfigurations, StateBytes
	flashMemory.Pieces[0], flashMemory.Pieces[1] = flashSides[0][:], flashSides[1][:]
	return FlashLogWithSizes(d, &flashMemory)
}

// FlashLogWithSizes is like [FlashLog], but takes the buffers and limits from m. It sets m.Buffer and m.UserDataBytes
// itself. When you choose the sizes, allow for snapshots to be stored in pieces of 256 bytes, and for the leader to
// reserve 28 entries of the log.
func FlashLogWithSizes(d nor.Device, m *nor.Memory) (embedded.Store, nor.Refusal) {
	flashDevice.Device, flashDevice.erases = d, 0
	m.Buffer, m.UserDataBytes = flashBuffer[:], embedded.HistoryBytes
	flashSnapshotBytes = int(m.SnapshotBytes)
	return embedded.StoreIn[inFlash, *nor.Log]{}, flash.Open(&flashDevice, m)
}

// Erases returns how many sectors have been erased since [FlashLog] or [FlashLogWithSizes] was called.
func Erases() uint32 { return flashDevice.erases }

// eraseCounter wraps a device and counts erased sectors, a measure of wear.
type eraseCounter struct {
	nor.Device
	erases uint32
}

// EraseBlocks implements [nor.Device].
func (c *eraseCounter) EraseBlocks(start, count int64) error {
	c.erases += uint32(count)
	return c.Device.EraseBlocks(start, count)
}
