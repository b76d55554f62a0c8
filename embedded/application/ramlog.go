package application

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/storage/memory"
)

const (
	ramBlocks         = 8
	ramEntries        = 80
	ramBytes          = 3072
	ramConfigurations = 4 // in the log at a time
)

// The RAM log's memory. The linker drops it unless RAMLog is used.
var (
	ram          memory.Blocks
	ramMemory    memory.Memory
	ramSlots     [ramEntries]memory.EntrySlot
	ramData      [ramBytes]byte
	ramMembers   [ramConfigurations]memory.ConfigurationSlot
	ramSnapshots [2][StateBytes]byte
)

type inRAM struct{}

// Store implements [embedded.Variable].
func (inRAM) Store() *memory.Blocks { return &ram }

// RAMLog creates empty log storage in memory, for [Board.Log]. Any restart erases the log, including a reset by the
// watchdog, and the board must then rejoin as a new member. If all [Board.Founders] restart, they bootstrap a new,
// empty cluster.
func RAMLog() embedded.Store {
	ramMemory.Blocks, ramMemory.Entries, ramMemory.Bytes = ramBlocks, ramSlots[:], ramData[:]
	ramMemory.Configurations = ramMembers[:]
	ramMemory.Snapshots[0], ramMemory.Snapshots[1] = ramSnapshots[0][:], ramSnapshots[1][:]
	ram.Format(&ramMemory)
	return embedded.StoreIn[inRAM, *memory.Blocks]{}
}
