//go:build tinygo && smartfusion2

package main

import (
	"github.com/driftless-raft/driftless/embedded/application"
	board "github.com/driftless-raft/driftless/embedded/drivers/smartfusion2"
	"github.com/driftless-raft/driftless/embedded/tinygo/target"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/nor"
)

var (
	flash   board.Flash
	console board.Console
)

func main() {
	target.PaintStack()
	board.OnConsole, board.OnEthernet = application.WakeShell, application.WakeFrames
	board.Processor{}.Start()
	console.Start()
	if err := flash.Start(); err != nil {
		print("the flash does not answer\n")
	}
	log, refusal := application.FlashLog(timedFlash{})
	if refusal.Reason != nor.Opened {
		print(refusal.Reason.String(), "\n")
	}
	application.RunBank(&application.Board{
		Processor: board.Processor{}, Serial: console, Network: board.Ethernet{}, Relays: board.Relays{},
		Log: log, Metric: metric, Timing: timing,
	})
}

// timedFlash adds the times that the emulator leaves out.
type timedFlash struct{ board.Flash }

// WriteAt implements [nor.Device].
func (f timedFlash) WriteAt(p []byte, at int64) (int, error) {
	wait(programTime)
	return f.Flash.WriteAt(p, at)
}

// EraseBlocks implements [nor.Device].
func (f timedFlash) EraseBlocks(first, count int64) error {
	wait(eraseTime * raft.Instant(count))
	return f.Flash.EraseBlocks(first, count)
}

// wait sleeps, and lets interrupts run.
func wait(length raft.Instant) {
	var p board.Processor
	for until := p.Now() + length; p.Now() < until; p.Unmask() {
		p.Mask()
		p.Wait(until)
	}
}

// metric returns the board's metrics for the shell's stats command.
func metric(number int) (name string, value uint64) {
	if number == 0 {
		return "erases", uint64(application.Erases())
	}
	return target.StackMetric(number - 1)
}
