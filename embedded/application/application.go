package application

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
	"github.com/driftless-raft/driftless/storage/nor"
)

const (
	millisecond = 1_000_000

	// refreshEvery is the interval between watchdog refreshes.
	refreshEvery = 1000 * millisecond

	requests     = 8
	applied      = 32
	appliedBytes = 64 // a command with its response
)

var settings = embedded.Settings{
	Settings: raft.Settings{
		MaxMessageBytes: 256, MaxInflightBytes: 512, MaxUncommittedBytes: 1024, ChunkBytes: 256,
		Reserve: 28, LeaseReads: true, MaxClockErrorPPM: 500,
	},
	Keep: 16,
}

// All of the program's memory.
var (
	board    Board
	node     embedded.Node
	shell    embedded.Shell
	executor embedded.Executor
	output   embedded.Output
	program  Program

	frame        [FrameBytes]byte
	state        [StateBytes]byte
	requestSlots [requests]embedded.RequestSlot
	appliedSlots [applied]embedded.AppliedSlot
	appliedCells [applied * appliedBytes]byte

	ports       embedded.Ports
	parts       embedded.Memory
	founders    raft.Configuration
	lastApplied uint32 // entries and snapshots at the last poll of the program's task
	status      embedded.Status
	lastRelays  uint16  // the machine's relay state at the last poll of the relay task
	networkID   raft.ID // the member ID that the network receives for; 0 if none
	random      uint64  // xorshift state for Jitter
)

// Task numbers, in polling order. The watchdog task must come last.
const (
	nodeTask = iota
	shellTask
	frameTask
	relayTask
	programTask
	watchdogTask
)

// RunProgram runs a program on a board, for ever. The main loop is [embedded.Executor.Run].
func RunProgram(b *Board, p *Program) {
	StartProgram(b, p)
	executor.Run()
}

// StartProgram initializes a program, as at power-on. A caller with its own main
// loop, such as a test, then calls [Turn].
func StartProgram(b *Board, p *Program) {
	board, program = *b, *p
	networkID, lastRelays, lastApplied, random = 0, 0, 0, 0
	if board.Timing == (Timing{}) {
		board.Timing = TimingFor(0, 0)
	}
	if program.Snapshot == nil {
		program.Snapshot = state[:]
	}
	settings.ElectionTimeout, settings.Heartbeat = board.Timing.ElectionTimeout, board.Timing.Heartbeat
	ports.Clock, ports.Store, ports.Link, ports.Transport = port{}, board.Log, link{}, port{}
	ports.Machine, ports.Client, ports.RollbackStore, ports.Flash = program.Machine, port{}, nil, nil
	room := len(program.Snapshot) // for a snapshot, in the log too
	switch board.Log.(type) {
	case embedded.StoreIn[inFlash, *nor.Log]:
		ports.RollbackStore, ports.Flash = rollbackStore{}, inFlash{}
		room = min(room, flashSnapshotBytes)
	case embedded.StoreIn[inRAM, *memory.Blocks]:
		room = min(room, StateBytes)
	}
	parts.Frame, parts.State, parts.Requests = frame[:], program.Snapshot[:room], requestSlots[:]
	parts.Applied, parts.Bytes = appliedSlots[:], appliedCells[:]
	node.Format(&settings, &ports, &parts)
	output = embedded.Output{Hold: board.Timing.Hold + board.Timing.LateRelease}
	executor.Format(board.Processor)
	shell.Format(&node, board.Serial)
	shell.Extend(&executor, port{})
	shell.Greet()
	switch code := node.Start().Code; {
	case code == raft.EmptyStore && len(board.Founders) > 0:
		found()
	case code == raft.Code(embedded.SnapshotTooLarge):
		refuse(embedded.SnapshotTooLarge)
	}
	updateAddress()
	for task := taskID(nodeTask); task <= watchdogTask; task++ {
		executor.Add(task)
	}
}

// found asks the other founders to create the cluster.
func found() {
	founders = raft.Configuration{}
	for slot, member := range board.Founders {
		if slot == raft.MaxMembers || founders.Find(member) != 0 {
			refuse(embedded.Reason(raft.BadConfiguration))
			return
		}
		founders.Members[slot] = member
		founders.Voters |= 1 << slot
	}
	if founders.Find(board.Identity.Self) == 0 {
		refuse(embedded.Reason(raft.BadConfiguration))
		return
	}
	node.FoundTogether(0, &board.Identity, &founders)
}

// refuse says on the console why the board does not start.
func refuse(reason embedded.Reason) {
	shell.Answered(&embedded.Answer{Outcome: embedded.Refused, Reason: reason})
}

// Turn polls the ready tasks once, or sleeps if there are none.
func Turn() { executor.Turn() }

// WakeShell wakes the shell task. Call it from the serial interrupt.
func WakeShell() { executor.Wake(shellTask) }

// WakeFrames wakes the receive task. Call it from the network interrupt.
func WakeFrames() { executor.Wake(frameTask) }

// taskID identifies a task.
type taskID uint8

// Poll implements [embedded.Task].
func (p taskID) Poll(now raft.Instant) raft.Instant {
	switch p {
	case nodeTask:
		deadline := node.Poll(now)
		shell.Announce()
		// Update the relays after a change of leadership or of their state.
		if _, leads := node.Leads(); leads != (output.Term() != 0) || leads && lastRelays != wantedRelays() {
			executor.Wake(relayTask)
		}
		if counts := node.Counts(); counts.Applied+counts.Loads != lastApplied {
			executor.Wake(programTask)
		}
		return deadline
	case shellTask:
		// Handle one line or frame per turn, so that a flood of input cannot
		// starve the other tasks.
		for b, ok := board.Serial.Read(); ok; b, ok = board.Serial.Read() {
			if shell.Type(b); b == '\n' || b == '\r' {
				executor.Wake(shellTask)
				break
			}
		}
		updateAddress()
	case frameTask:
		if frame := board.Network.Receive(); frame != nil {
			node.Receive(frame)
			executor.Wake(frameTask)
		}
	case relayTask:
		return driveRelays()
	case programTask:
		return pollProgram(now)
	case watchdogTask:
		return refreshWatchdog(now)
	}
	executor.Wake(nodeTask)
	return embedded.Never
}

// driveRelays outputs the machine's relay state if this board holds the lease.
func driveRelays() raft.Instant {
	now, hold := board.Processor.Now(), raft.Instant(board.Timing.Hold) // an earlier task may have erased
	may := output.May(&node)
	executor.Wake(nodeTask)
	lastRelays = wantedRelays()
	switch {
	case may && board.Processor.Now() < now+hold: // a flash erase may have used up the time
		board.Relays.Drive(lastRelays, now+hold)
	case output.Term() == 0:
		return embedded.Never
	}
	return now + min(hold/2, raft.Instant(board.Timing.Heartbeat))
}

// refreshWatchdog refreshes the watchdog and wakes all other tasks. They are
// polled before this one, so a task that hangs leads to a reset.
func refreshWatchdog(now raft.Instant) raft.Instant {
	board.Processor.Refresh()
	for task := range watchdogTask {
		executor.Wake(task)
	}
	return now + refreshEvery
}

// updateAddress restarts the network whenever the board's member ID changes.
func updateAddress() {
	node.Status(&status)
	if self := status.Identity.Self.ID; self != networkID {
		networkID = self
		board.Network.Start(uint32(self))
	}
}
