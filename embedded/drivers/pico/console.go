//go:build tinygo && pico

package pico

import (
	"device/arm"

	"github.com/driftless-raft/driftless/embedded/application"
)

const (
	consoleBaud  = 115_200
	pioInterrupt = 7
)

func startConsole() {
	arm.EnableIRQ(pioInterrupt)
	serveNow()
}

//export IRQ7_Handler
func pioHandler() { serveNow() }

// serveNow serves the lines, and wakes the tasks that have input.
func serveNow() {
	state := arm.DisableInterrupts()
	serve()
	ends := ended()
	arm.EnableInterrupts(state)
	if ends&lineEnded != 0 {
		application.WakeShell()
	}
	if ends&packetEnded != 0 {
		application.WakeFrames()
	}
}

// console is the line to a terminal.
type console struct{}

// Read returns the next received byte, or false if there is none.
func (console) Read() (byte, bool) {
	b := read(consoleLine)
	return byte(b), b >= 0
}

// Write queues text, and waits while the queue is full. A carriage return precedes each
// line feed, as terminals expect.
func (console) Write(text []byte) {
	for _, b := range text {
		for room(consoleLine) < 2 {
			serveNow()
		}
		if b == '\n' {
			write(consoleLine, '\r')
		}
		write(consoleLine, b)
	}
	serveNow()
}
