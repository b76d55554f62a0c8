// Own counts commands at the end of a large state. The emulator's tests build it in a module
// of its own.
package main

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/embedded/drivers/pico"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/nor"
)

const size = 12 << 10

var (
	sizes = nor.Memory{
		Sectors: make([]nor.Sector, 16), Entries: make([]nor.Address, 128), Bytes: 4096, Configurations: 4,
		SnapshotBytes: size, Pieces: [2][]nor.Address{make([]nor.Address, size/256), make([]nor.Address, size/256)},
	}
	machine = counter{application.BytesMachine{State: make([]byte, size-statemachine.FrameBytes)}}
	program = application.Program{Machine: &machine, Snapshot: make([]byte, size), Relays: func() uint16 { return 1 }}
)

func main() { application.RunProgram(pico.BoardWithLogSizes(&sizes), &program) }

type counter struct{ application.BytesMachine }

func (c *counter) Apply(raft.Index, []byte) []byte {
	count := c.State[len(c.State)-2:]
	binary.BigEndian.PutUint16(count, binary.BigEndian.Uint16(count)+1)
	return count
}
