package nor_test

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

// An entry is still there after the power has failed while the next one was written.
func Example() {
	// On a board it is machine.Flash.
	device := &exampleChip{cells: bytes.Repeat([]byte{0xff}, 8*4096)}
	log := openOn(device)
	log.Write(entry(1, "hello"))
	fmt.Println(log.Durable())
	device.isFailing = true
	log.Write(entry(2, "good-bye"))
	fmt.Println(log.Durable())

	device.isFailing = false
	log = openOn(device)
	var entries [8]raft.Entry
	for _, e := range entries[:log.Entries(1, 2, 1<<20, entries[:])] {
		fmt.Printf("%d: %s\n", e.Index, e.Data)
	}
	// Output:
	// 1 ok
	// 1 the storage failed
	// 1: hello
}

// openOn opens the log on a device. What is made here, a program without a heap declares.
func openOn(device nor.Device) *nor.Log {
	log := new(nor.Log)
	if refusal := log.Open(device, &nor.Memory{
		Sectors: make([]nor.Sector, 8), Entries: make([]nor.Address, 64), Bytes: 2048, Configurations: 4,
		SnapshotBytes: 256, Pieces: [2][]nor.Address{make([]nor.Address, 4), make([]nor.Address, 4)},
		Buffer: make([]byte, 256),
	}); refusal.Reason != nor.Opened {
		panic(refusal.Reason)
	}
	return log
}

// entry is a write as a raft.Driver makes it.
func entry(index raft.Index, text string) *raft.Write {
	return &raft.Write{
		Number: uint64(index), Kind: raft.WriteEntries,
		Entries: []raft.Entry{{Index: index, Term: 1, Data: []byte(text)}},
	}
}

// An exampleChip is a flash chip in memory. While it is failing, it programs only half of each write.
type exampleChip struct {
	cells     []byte
	isFailing bool
}

func (c *exampleChip) Size() int64                             { return int64(len(c.cells)) }
func (*exampleChip) WriteBlockSize() int64                     { return 4 }
func (*exampleChip) EraseBlockSize() int64                     { return 4096 }
func (c *exampleChip) ReadAt(p []byte, off int64) (int, error) { return copy(p, c.cells[off:]), nil }

func (c *exampleChip) WriteAt(p []byte, off int64) (int, error) {
	if c.isFailing {
		return copy(c.cells[off:], p[:len(p)/2]), errors.New("the power has failed")
	}
	return copy(c.cells[off:], p), nil
}

func (c *exampleChip) EraseBlocks(start, count int64) error {
	copy(c.cells[start*4096:], bytes.Repeat([]byte{0xff}, int(count)*4096))
	return nil
}
