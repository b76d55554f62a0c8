package nor_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/internal/sim/flash"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

// An entry is still there after the power has failed while the next one was written.
func Example() {
	// On a board it is machine.Flash.
	device := flash.New(flash.Options{Sectors: 8, SectorBytes: 4096, BlockBytes: 4}, quiet{})
	log := openOn(device)
	log.Write(entry(1, "hello"))
	fmt.Println(log.Durable())
	device.CutAfter(20) // bytes
	log.Write(entry(2, "good-bye"))
	fmt.Println(log.Durable())

	device.PowerOn()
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

// quiet has the flash leave what a power failure spoils as it is.
type quiet struct{}

func (quiet) Draw(uint64) uint64 { return 0 }
