// Lights keeps the LEDs of three boards in sync. Pressing the button on any board toggles all three LEDs.
//
// Set $cluster to the cluster ID, as described in docs/embed/boards.md, and build the firmware:
//
//	embedded/tinygo/build -o lights.uf2 -board pico \
//		-ldflags=-X=github.com/driftless-raft/driftless/embedded/drivers/pico.cluster=$cluster ./examples/lights
package main

import (
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/examples/internal/board"
	"github.com/driftless-raft/driftless/raft"
)

var (
	presses [1]byte // the replicated state: the lights are on after an odd number
	machine = application.BytesMachine{State: presses[:], Update: update}
	program = application.Program{Machine: &machine, Task: task}

	command       [1]byte // the number of this board's last press
	down, waiting bool
	submitAt      raft.Instant
)

func main() { board.Run(&program) }

// update counts a press once, however often its command arrives.
func update(command []byte) {
	if len(command) == 1 && command[0] == presses[0]+1 {
		presses[0]++
	}
}

func task(now raft.Instant) raft.Instant {
	const millisecond = 1_000_000
	board.SetLED(presses[0]%2 == 1)
	wasDown := down
	down = board.Button()
	if down && !wasDown {
		command[0], waiting, submitAt = presses[0]+1, true, now
	}
	waiting = waiting && command[0] == presses[0]+1
	if waiting && now >= submitAt {
		application.Submit(command[:])
		submitAt = now + 500*millisecond // it may be lost
	}
	return now + 20*millisecond
}
