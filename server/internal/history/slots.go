package history

import (
	"bytes"
	"encoding/json"
	"hash/crc32"
	"io"

	"github.com/driftless-raft/driftless/internal/datadir"
)

// historySlotBytes is the initial size of a slot, which is enough for maxBoots boots and a few dozen peers. Slots grow
// if the history does not fit.
const historySlotBytes = 32 << 10

// A slotFile stores the history so that an update normally needs no new space, which a full disk would refuse. Writing
// a new file and renaming it would need such space, and overwriting the only copy would risk losing it in a crash.
//
// So the file has two halves, called slots. Each slot is one line of JSON, padded with spaces, with a sequence number
// and a checksum. A write overwrites the older slot, and a read takes the newer intact slot. A crash during a write
// therefore damages only the slot that held the older history:
//
//	slot 0: {"sequence":8,"checksum":…,"history":{…}}      the current history
//	slot 1: {"sequence":7,"checksum":…,"history":{…}}      the next write goes here, as sequence 9
type slotFile struct {
	directory *datadir.Directory
	// slotBytes is the size of each slot. If it is 0, the next write replaces the whole file.
	slotBytes int
	// sequence is the sequence number of the newer slot, whose position in the file is sequence%2.
	sequence uint64
}

// A historySlot is the JSON format of one half of the file. Checksum is the CRC-32 of the history's text, with the
// sequence number as its initial value.
type historySlot struct {
	Sequence uint64          `json:"sequence"`
	Checksum uint32          `json:"checksum"`
	History  json.RawMessage `json:"history"`
}

func (s *historySlot) checksum() uint32 {
	return crc32.Update(uint32(s.Sequence), crc32.IEEETable, s.History)
}

// loadForWriting is load for the process that will write the file. The older slot may be overwritten only once the
// newer slot is durable, because a power failure could otherwise damage both. If that can't be ensured, the next write
// replaces the file.
func (f *slotFile) loadForWriting() (Contents, error) {
	isDurable := f.directory.Settle(datadir.History) == nil
	contents, err := f.load()
	if !isDurable {
		f.slotBytes = 0
	}
	return contents, err
}

// load decodes the newest history in the file.
func (f *slotFile) load() (Contents, error) {
	var stored storedHistory
	text, err := f.read()
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	return stored.contents(), err
}

// read returns the newest history in the file.
func (f *slotFile) read() ([]byte, error) {
	file, err := f.directory.Reader(datadir.History)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	return f.readBlocks(file, info.Size())
}

// readBlocks returns the newest history in an open file. A block that can't be read is treated as padding, so that it
// costs at most one slot.
func (f *slotFile) readBlocks(file io.ReaderAt, size int64) ([]byte, error) {
	const blockBytes = 4096
	var unreadable error
	text := bytes.Repeat([]byte{' '}, int(size))
	for at := int64(0); at < size; at += blockBytes {
		block := make([]byte, min(blockBytes, size-at))
		if n, err := file.ReadAt(block, at); n < len(block) {
			unreadable = err
			continue
		}
		copy(text[at:], block)
	}
	if history := f.newest(text); unreadable == nil || f.slotBytes != 0 {
		return history, nil
	}
	return nil, unreadable
}

// newest returns the history in the newer intact slot, and notes that slot's size and sequence number. If no slot is
// intact, it returns the whole file, because the earlier format was a bare history without slots.
func (f *slotFile) newest(file []byte) []byte {
	history, half := file, len(file)/2
	for position := range 2 {
		var slot historySlot
		if json.Unmarshal(file[position*half:][:half], &slot) == nil && slot.Checksum == slot.checksum() &&
			slot.Sequence > f.sequence && slot.Sequence%2 == uint64(position) {
			history, f.slotBytes, f.sequence = slot.History, half, slot.Sequence
		}
	}
	return history
}

// write makes a history durable. It overwrites the older slot if it can, and otherwise replaces the file.
func (f *slotFile) write(history []byte) error {
	slot := historySlot{Sequence: f.sequence + 1, History: history}
	slot.Checksum = slot.checksum()
	text, err := json.Marshal(&slot)
	if err != nil {
		return err
	}
	position := int(slot.Sequence % 2)
	if len(text) < f.slotBytes && f.directory.Overwrite(datadir.History, paddedLine(text, f.slotBytes), int64(position*f.slotBytes)) == nil {
		f.sequence++
		return nil
	}
	size := max(historySlotBytes, f.slotBytes)
	for size <= len(text) {
		size *= 2
	}
	f.slotBytes = 0 // After an error it is unknown whether the old or the new file has the name.
	if err := f.directory.Write(datadir.History, bytes.Repeat(paddedLine(text, size), 2)); err != nil {
		return err
	}
	f.slotBytes, f.sequence = size, slot.Sequence
	return nil
}

func paddedLine(text []byte, size int) []byte {
	line := bytes.Repeat([]byte{' '}, size)
	copy(line, text)
	line[size-1] = '\n'
	return line
}
