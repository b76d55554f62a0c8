package application

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
)

// FrameBytes is the longest frame that a [Network] must carry: 448 on boards, and more
// with the capacities of servers.
const FrameBytes = 360 + 8*raft.MaxMembers + 4*raft.MaxBatch

// A Board is what the program needs of the hardware. TinyGo describes every type that is
// put into an interface in flash, with all types in it: let these be empty structs or
// numbers, with methods that use variables of their package.
type Board struct {
	Processor Processor
	Serial    Serial
	Network   Network
	Relays    Relays
	// Log is checked for being an old copy only if it is what [FlashLog] or [FlashLogWithSizes]
	// has returned, and not wrapped.
	Log embedded.Store
	// Identity and Founders create the cluster without typing. Founders are its first
	// voters, the same and in the same order on all boards, Identity.Self among them. They
	// are used only while the log is empty, and only once all founders are switched on:
	// see [embedded.Node.AutoBootstrap]. Without Founders, type bootstrap or join. By its Identity, an erased
	// board also answers the shell's replace.
	Identity raft.Identity
	Founders []raft.Member
	// Timing follows from the flash: see [TimingFor]. The zero value is for a log that
	// takes no time.
	Timing Timing
	// Seed must differ from start to start, or a read can be stale and an old copy of the flash go unnoticed. Take it from
	// a generator of random numbers, or the noise of a converter. The time of the first use is added to it.
	Seed uint64
	// Figure returns the board's metrics for the shell's stats command,
	// numbered from 0. An empty name ends the list. It may be nil.
	Figure func(number int) (name string, value uint64)
}

// A Processor can sleep, has a clock that keeps running during sleep, and has
// a watchdog.
type Processor interface {
	embedded.Processor
	// Refresh keeps the watchdog from resetting the processor. It is called
	// once a second unless a task hangs, so use a timeout of a few seconds.
	Refresh()
}

// A Serial is a line to a terminal. Its receive interrupt calls [WakeShell].
type Serial interface {
	// Read returns the next received byte, or false if there is none. Where bytes were lost it
	// must return a zero, or the shell would run what is left of the lines as a command.
	Read() (byte, bool)
	Write(text []byte)
}

// A Network carries frames to peers. It may lose, duplicate, reorder and delay
// them. Its receive interrupt calls [WakeFrames].
type Network interface {
	// Start starts receiving frames for a member ID. It is called again when
	// the ID changes, with 0 if a bootstrap or join was refused and the board has no [Board.Identity].
	Start(self uint32)
	// Receive returns the next frame, or nil if there is none. It is valid until the next
	// call, and may be padded. It is also called once a second without an interrupt, so a driver can check its chip.
	Receive() []byte
	Send(to uint32, frame []byte)
}

// Relays are the outputs that one board at most may drive.
type Relays interface {
	// Drive drives the relays whose bits are set, until an instant. A hardware
	// timer must release them, because the program may hang.
	Drive(on uint16, until raft.Instant)
	// Driven returns the mask of relays that are currently driven.
	Driven() uint16
}
