//go:build tinygo && lm3s6965

package main

import (
	"github.com/driftless-raft/driftless/embedded/application"
	board "github.com/driftless-raft/driftless/embedded/drivers/lm3s6965"
	"github.com/driftless-raft/driftless/embedded/tinygo/target"
)

var console board.Console

func main() {
	target.PaintStack()
	board.OnConsole, board.OnEthernet = application.WakeShell, application.WakeFrames
	board.Processor{}.Start()
	console.Start()
	application.RunBank(&application.Board{
		Processor: board.Processor{}, Serial: console, Network: board.Ethernet{}, Relays: board.Relays{},
		Log: application.RAMLog(), Metric: target.StackMetric, Timing: timing,
	})
}
