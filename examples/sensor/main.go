// Sensor runs a fan on relay 0 while at least two of three boards report a high temperature, so that a single faulty
// sensor can neither start nor stop the fan. While a board is switched off, its last report still counts.
//
// Set $cluster to the cluster ID, as described in docs/embed/boards.md, and build the firmware:
//
//	embedded/tinygo/build -o sensor.uf2 -board pico \
//		-ldflags=-X=github.com/driftless-raft/driftless/embedded/drivers/pico.cluster=$cluster ./examples/sensor
package main

import (
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/examples/internal/board"
	"github.com/driftless-raft/driftless/raft"
)

var (
	hot     [3]byte // the replicated state: 1 or 0 for each of the members 1 to 3
	machine = application.BytesMachine{State: hot[:], Update: update}
	program = application.Program{Machine: &machine, Task: task, Relays: fan}

	command   [2]byte // this board's place in hot, and its vote
	measureAt raft.Instant
)

func main() { board.Run(&program) }

func update(command []byte) {
	if len(command) == 2 && int(command[0]) < len(hot) {
		hot[command[0]] = command[1] & 1
	}
}

func fan() uint16 { return uint16(hot[0]+hot[1]+hot[2]) / 2 }

// task submits only a vote that the state lacks, because each command wears the flash.
func task(now raft.Instant) raft.Instant {
	if now < measureAt {
		return measureAt
	}
	measureAt = now + 1_000_000_000
	switch temperature := board.Millicelsius(); {
	case temperature > 35_000:
		command[1] = 1
	case temperature < 33_000:
		command[1] = 0
	}
	command[0] = byte(application.Self() - 1)
	if int(command[0]) < len(hot) && hot[command[0]] != command[1] {
		application.Submit(command[:])
	}
	return measureAt
}
