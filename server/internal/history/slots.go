package history

import (
	"bytes"
	"encoding/json"
	"hash/crc32"
	"io"

	"github.com/driftless-raft/driftless/internal/datadir"
)

// historySlotBytes holds maxBoots boots and some dozen peers. Slots grow if that is not enough.
const historySlotBytes = 32 << 10

// A slotFile stores the state so that a change needs no new space, which a full disk would refuse. The file has two
// halves, each one line of JSON that is padded with spaces. They are overwritten in turns, so a crash damages at most
// the older one.
type slotFile struct {
	directory *datadir.Directory
	slotBytes int    // 0: the next write replaces the file
	sequence  uint64 // of the newer slot, whose position is sequence%2
}

// A historySlot is the format of a half of the file.
type historySlot struct {
	Sequence uint64          `json:"sequence"`
	Checksum uint32          `json:"checksum"` // CRC-32 of the history's text, with the sequence as its initial value
	History  json.RawMessage `json:"history"`
}

func (s *historySlot) checksum() uint32 {
	return crc32.Update(uint32(s.Sequence), crc32.IEEETable, s.History)
}

// loadForWriting is load for the process that will write the file. The older slot may only be overwritten once the newer
// one is durable, because a power failure could otherwise damage both.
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

// readBlocks is read for an open file. A block that can't be read is taken for padding, so that it costs one slot at
// most.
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

// newest returns the history in the newer intact slot. A file without one is taken to be a history and nothing else,
// which is the earlier format.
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

// write makes a history durable: in place if it can, else in a new file.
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
	f.slotBytes = 0 // After an error it is unknown which of the two files has the name.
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
