package application

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Program is a state machine and what a board does with it. Only Machine is required.
// Declare the Program and what it points to as package variables, so that they need no heap.
type Program struct {
	// Machine must be in its initial state at the start. [BytesMachine] is a simple one.
	Machine statemachine.Machine
	// Snapshot is room for the machine's largest snapshot, [StateBytes] if nil. For more,
	// also open the log with [FlashLogWithSizes], or on a Pico with pico.BoardWithLogSizes. A board whose
	// machine does not fit says "the snapshot does not fit": at the start, and then stays
	// out of the cluster, or once the machine has grown, and then its log fills up.
	Snapshot []byte
	// Relays returns the relays that the leader is to drive, a bit each.
	Relays func() uint16
	// Task runs on every board, after the machine has changed and at the instant that it
	// returned last, and sometimes earlier. It may read the machine and call [Submit], or see
	// [CallerFor]. On a
	// board that is cut off or has just started, the machine is out of date.
	Task func(now raft.Instant) raft.Instant

	// These add text commands to the shell: see [embedded.ShellExtension].
	Help          string
	Parse         func(line, into []byte) (length int, question bool)
	Print         func(to embedded.Console, command []byte)
	PrintResponse func(to embedded.Console, response []byte) bool
}

// Submit sends a command of at most 256 bytes to the leader. It may be lost or repeated: see [embedded.Node.Submit].
// Call it only from a [Program.Task]: from the machine's Apply, it can make the board apply entries twice.
func Submit(command []byte) {
	node.Submit(command)
	executor.Wake(nodeTask)
}

// Self returns the board's member ID, or 0 if it has none.
func Self() raft.ID { return status.Identity.Self.ID }

// Leader returns the ID of the board that leads as far as this one knows, or 0. Another may have taken over, so let only
// [Program.Relays] drive what one board at most may.
func Leader() raft.ID { return status.Leader.ID }

func pollProgram(now raft.Instant) raft.Instant {
	updateAddress()
	counts := node.Counts()
	lastApplied = counts.Applied + counts.Loads
	if program.Task == nil {
		return embedded.Never
	}
	if pollCaller != nil {
		executor.Wake(nodeTask) // The task may make a request.
	}
	return program.Task(now)
}

func wantedRelays() uint16 {
	if program.Relays == nil {
		return 0
	}
	return program.Relays()
}
