//go:build tinygo && lm3s6965

// Hanging is the firmware with two deliberate defects: typing "!" hangs a
// task, and typing "?" panics. Tests use it to show that the board then
// releases the relays and that the watchdog resets it.
package main

import (
	"github.com/driftless-raft/driftless/embedded/application"
	board "github.com/driftless-raft/driftless/embedded/drivers/lm3s6965"
	_ "github.com/driftless-raft/driftless/embedded/tinygo/target"
)

func main() {
	board.OnConsole, board.OnEthernet = application.WakeShell, application.WakeFrames
	board.Processor{}.Start()
	board.Console{}.Start()
	application.RunBank(&application.Board{
		Processor: board.Processor{}, Serial: defective{}, Network: board.Ethernet{}, Relays: board.Relays{}, Log: application.RAMLog(),
	})
}

// defective is a serial line that hangs.
type defective struct{ board.Console }

// Read implements [application.Serial].
func (d defective) Read() (byte, bool) {
	b, ok := d.Console.Read()
	if ok && b == '?' {
		panic("a question")
	}
	if ok && b == '!' {
		print("hangs, and drives\n")
		for (board.Relays{}).Driven() != 0 {
		}
		print("hangs, and does not drive\n")
		for {
		}
	}
	return b, ok
}
