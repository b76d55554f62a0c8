package application

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
)

// refreshEvery is the interval between watchdog refreshes.
const refreshEvery = 1000 * millisecond

// Task numbers, in polling order. The watchdog task must come last.
const (
	nodeTask = iota
	shellTask
	frameTask
	relayTask
	programTask
	watchdogTask
)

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
		deadline := embedded.Never
		if pollCaller != nil {
			deadline = pollCaller(now)
		}
		deadline = min(deadline, node.Poll(now))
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
			shell.HandleByte(b)
			if b == '\n' || b == '\r' {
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
	now, hold := board.Processor.Now(), raft.Instant(board.Timing.Hold) // An earlier task may have waited for an erase.
	may := output.MayDrive(&node)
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
	self := Self()
	if self == 0 { // An erased board stands by for its replacement.
		self = board.Identity.Self.ID
	}
	if self != networkID {
		networkID = self
		board.Network.Start(uint32(self))
	}
}
