// Lights keeps the LEDs of three boards in sync. Pressing the button on any board toggles all three LEDs.
//
// Set $cluster to the cluster ID, as described in embedded/drivers/pico/README.md, and build the firmware:
//
//	embedded/tinygo/build -o lights.uf2 -board pico \
//		-ldflags=-X=github.com/driftless-raft/driftless/embedded/drivers/pico.cluster=$cluster ./examples/lights
//
// The same page shows how to build a copy in your own module. pico.go connects the program to the hardware, and
// host.go replaces the hardware in tests.
package main

import (
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/raft"
)

const (
	millisecond   = 1_000_000 // A raft.Instant counts nanoseconds.
	pollInterval  = 20 * millisecond
	retryInterval = 500 * millisecond
)

// The board has no heap, so the program and everything that it points to are package variables.
var (
	// presses is the replicated state: the number of presses, modulo 256. The lights are on while the number is odd.
	presses [1]byte
	machine = application.BytesMachine{State: presses[:], Update: countPress}
	program = application.Program{Machine: &machine, Task: task}

	localSwitch lightSwitch
)

func main() { run(&program) }

// countPress applies a command, which holds the number of a press. It ignores every number but the next, so
// that a command that arrives twice does not toggle the lights twice.
func countPress(command []byte) {
	if len(command) == 1 && command[0] == nextPress() {
		presses[0]++
	}
}

// nextPress returns the number of the press that the state machine accepts next.
func nextPress() byte { return presses[0] + 1 }

// task runs on every board. It shows the replicated state on the LED, and reports this board's presses.
func task(now raft.Instant) raft.Instant {
	setLED(presses[0]%2 == 1)
	localSwitch.readButton(now)
	localSwitch.submitPress(now)
	return now + pollInterval
}

// A lightSwitch is the state of this board's button. It is not replicated.
type lightSwitch struct {
	wasDown  bool         // whether the button was down at the previous reading
	pending  bool         // whether the state machine has yet to count this board's last press
	command  [1]byte      // the number of this board's last press
	submitAt raft.Instant // when to submit the command next
}

// readButton prepares a command when the button goes down.
func (s *lightSwitch) readButton(now raft.Instant) {
	down := buttonIsDown()
	if down && !s.wasDown {
		s.command[0] = nextPress()
		s.pending = true
		s.submitAt = now
	}
	s.wasDown = down
}

// submitPress submits the pending command repeatedly until its number has been counted, because Submit may lose a
// command.
func (s *lightSwitch) submitPress(now raft.Instant) {
	if s.command[0] != nextPress() {
		s.pending = false
	}
	if s.pending && now >= s.submitAt {
		application.Submit(s.command[:])
		s.submitAt = now + retryInterval
	}
}
