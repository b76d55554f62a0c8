package main

import (
	"github.com/driftless-raft/driftless/embedded/internal/lockstep/packet"
	"github.com/driftless-raft/driftless/raft"
)

// The twin is a second node that gets the same inputs, so that the core's step
// can be measured alone.
var (
	measures bool
	twin     raft.Node
	effects  raft.Effects
)

// An instruction takes 64 ns of an emulator's time, and a clock 10 ns.
const nanosecondsPerInstruction, nanosecondsPerClock = 64, 10

func measure(now raft.Instant, in *raft.Input) {
	startClock()
	overhead := stopClock() // the cost of reading the clock
	startClock()
	twin.Step(now, in, &effects)
	taken := stopClock() - overhead
	kind := raft.MessageKind(0)
	if in.Kind == raft.Receive {
		kind = in.Message.Kind
	}
	effect(packet.Measured)
	writer.Number(uart{}, uint64(in.Kind))
	writer.Number(uart{}, uint64(kind))
	writer.Number(uart{}, (uint64(taken)*nanosecondsPerClock+nanosecondsPerInstruction/2)/nanosecondsPerInstruction)
}
