package application

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
)

// FrameBytes is the length of the longest frame that a [Network] must carry. It is 448 on boards, and larger in builds
// that have the limits of servers for [raft.MaxMembers] and [raft.MaxBatch].
const FrameBytes = 360 + 8*raft.MaxMembers + 4*raft.MaxBatch

// A Board holds the drivers and settings that the firmware needs for one board. Processor, Serial, Network, Relays and
// Log are required. See embedded/PORTING.md for how to write them.
//
// TinyGo stores a description in flash of every type that is put into an interface, including its nested types. To save
// flash, implement the drivers as empty structs or numbers whose methods access package variables.
type Board struct {
	// Processor provides the clock, sleep and the watchdog.
	Processor Processor
	// Serial is the serial console, on which the shell runs.
	Serial Serial
	// Network carries frames to and from the other boards.
	Network Network
	// Relays are the outputs that this board drives while it is the leader.
	Relays Relays
	// Log is the log storage, usually from [FlashLog] or [RAMLog]. A rollback to an old copy of the flash is detected
	// only if Log is the unwrapped result of FlashLog or [FlashLogWithSizes].
	Log embedded.Store
	// Identity is the cluster ID and the member identity with which this board bootstraps if Founders is set. An erased
	// board also responds under this cluster ID and member ID to the shell's replace command. Identity is optional, and
	// is ignored once the log holds an identity.
	Identity raft.Identity
	// Founders are the initial voters, with which the boards bootstrap the cluster automatically. The list must be the
	// same, in the same order, on all boards, and must include Identity.Self. It is used only while the log is empty,
	// and the cluster starts only once all initial members are switched on: see [embedded.Node.AutoBootstrap]. If
	// Founders is empty, type bootstrap or join in the shell.
	Founders []raft.Member
	// Timing holds the timeouts, which depend on the speed of the flash: see [TimingFor]. The zero value means
	// TimingFor(0, 0), which suits log storage that never stalls, such as [RAMLog].
	Timing Timing
	// Seed seeds the board's random numbers, together with the time at which the first number is drawn. It must differ
	// at every start. Otherwise a read can be stale, and an old copy of the flash can go undetected. Take it from a
	// hardware random number generator, or from the noise of an analogue-to-digital converter.
	Seed uint64
	// Metric returns the board's metrics for the shell's stats command,
	// numbered from 0. An empty name ends the list. It may be nil.
	Metric func(number int) (name string, value uint64)
}

// A Processor can sleep, has a clock that keeps running during sleep, and has
// a watchdog.
type Processor interface {
	embedded.Processor
	// Refresh keeps the watchdog from resetting the processor. It is called
	// once a second unless a task hangs, so use a timeout of a few seconds.
	Refresh()
}

// A Serial is the driver of a serial console. Its receive interrupt must call [WakeShell].
type Serial interface {
	// Read returns the next received byte without blocking, or false if there is none. Where input was lost, Read must
	// return a zero byte in its place. Otherwise the shell would execute the remains of the damaged lines as a command.
	Read() (byte, bool)
	// Write sends text to the terminal. It must not keep the slice.
	Write(text []byte)
}

// A Network carries frames to peers. It may lose, duplicate, reorder and delay
// them. Its receive interrupt calls [WakeFrames].
type Network interface {
	// Start starts receiving frames for a member ID. It is called again when
	// the ID changes, with 0 if a bootstrap or join was refused and the board has no [Board.Identity].
	Start(self uint32)
	// Receive returns the next frame without blocking, or nil if there is none. The frame must stay valid until the
	// next call, and may have trailing padding. Receive is also called once a second without an interrupt, so that a
	// driver can check the health of its chip.
	Receive() []byte
	// Send sends a frame of at most [FrameBytes] bytes to the member with the ID to. It must not keep the slice.
	Send(to uint32, frame []byte)
}

// Relays is the driver of up to 16 outputs that at most one board may drive at a time.
type Relays interface {
	// Drive drives the relays whose bits are set in on, until the given time. A hardware timer must release them at
	// that time, because the firmware may hang.
	Drive(on uint16, until raft.Instant)
	// Driven returns the mask of relays that are currently driven.
	Driven() uint16
}
