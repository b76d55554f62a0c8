package application

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Program is the application that runs on each board: a state machine, and the functions that act on its state. Only
// Machine is required. Declare the Program and everything that it points to as package variables, so that they need no
// heap.
type Program struct {
	// Machine is the replicated state machine. It must be in its initial state when the board starts. [BytesMachine] is
	// a simple implementation.
	Machine statemachine.Machine
	// Snapshot is the buffer for the state machine's largest snapshot. If it is nil, a built-in buffer of [StateBytes]
	// is used. For larger snapshots, also open the log with [FlashLogWithSizes], or on a Pico with
	// pico.BoardWithLogSizes.
	//
	// If the state does not fit, the board prints "the snapshot does not fit". If that happens at startup, the board
	// stays out of the cluster. If the state outgrows the buffer later, the log fills up.
	Snapshot []byte
	// Relays returns the relays that the leader should drive, as a bit mask. If it is nil, no relay is driven.
	Relays func() uint16
	// Task is the application's own work, which runs on every board. It returns the time at which it must run again, or
	// [embedded.Never]. It also runs after the state machine has changed, and sometimes without a reason.
	//
	// Task may read the state machine, and may send commands with [Submit] or through [CallerFor]. On a board that is
	// cut off or has just started, the state machine is out of date.
	Task func(now raft.Instant) raft.Instant

	// Help lists the text commands that Parse accepts, for the shell's help command. It and the following fields extend
	// the shell, as [embedded.ShellExtension] describes.
	Help string
	// Parse encodes a typed line as a command or a query. If it is nil, the shell has no additional commands.
	Parse func(line, into []byte) (length int, question bool)
	// Print writes a command as text. If it is nil, commands are printed in hexadecimal.
	Print func(to embedded.Console, command []byte)
	// PrintResponse writes a response as text. If it is nil or returns false, the response is printed in hexadecimal.
	PrintResponse func(to embedded.Console, response []byte) bool
}

// Submit sends a command of at most 256 bytes to the leader, and does not wait for a response. The command may be lost,
// duplicated or reordered: see [embedded.Node.Submit]. Call Submit only from [Program.Task]. A call from the state
// machine's Apply method can make the board apply entries twice.
func Submit(command []byte) {
	node.Submit(command)
	executor.Wake(nodeTask)
}

// Self returns the board's member ID, or 0 if it has none.
func Self() raft.ID { return status.Identity.Self.ID }

// Leader returns the ID of the leader as far as this board knows, or 0 if it knows of none. Another board may have
// taken over meanwhile, so do not use Leader to decide which board drives an output. Use [Program.Relays] for that.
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
