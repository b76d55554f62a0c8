package application

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
	"github.com/driftless-raft/driftless/storage/nor"
)

const (
	millisecond  = 1_000_000
	messageBytes = 256
)

var settings = embedded.Settings{
	Settings: raft.Settings{
		MaxMessageBytes: messageBytes, MaxInflightBytes: 512, MaxUncommittedBytes: 1024, ChunkBytes: 256,
		Reserve: 28, LeaseReads: true, MaxClockErrorPPM: 500,
	},
	Keep: 16,
}

// RunProgram starts the application p on the board b, as [StartProgram] does, and then runs the main loop,
// [embedded.Executor.Run]. It never returns.
func RunProgram(b *Board, p *Program) {
	StartProgram(b, p)
	executor.Run()
}

// StartProgram initializes the application p on the board b, as at power-on, and returns. It is for callers that have
// their own main loop, such as tests, which must then call [Turn] repeatedly. StartProgram copies both structs. If the
// node can't start, the reason is printed on the serial console.
func StartProgram(b *Board, p *Program) {
	board, program = *b, *p
	networkID, lastRelays, lastApplied, random = 0, 0, 0, 0
	pollCaller = nil
	if p == callingProgram {
		startCaller()
	}
	if board.Timing == (Timing{}) {
		board.Timing = TimingFor(0, 0)
	}
	if program.Snapshot == nil {
		program.Snapshot = state[:]
	}
	settings.ElectionTimeout, settings.Heartbeat = board.Timing.ElectionTimeout, board.Timing.Heartbeat
	settings.StallTimeout = 20 * settings.ElectionTimeout
	deps.Clock, deps.Store, deps.Link, deps.Transport = glue{}, board.Log, link{}, glue{}
	deps.Machine, deps.Client, deps.HistoryStore, deps.Flash = program.Machine, glue{}, nil, nil
	room := len(program.Snapshot) // the largest snapshot that fits both the buffer and the log
	switch board.Log.(type) {
	case embedded.StoreIn[inFlash, *nor.Log]:
		deps.HistoryStore, deps.Flash = historyStore{}, inFlash{}
		room = min(room, flashSnapshotBytes)
		// Otherwise two starts with the same Seed would give their reads and their boots the same numbers.
		board.Seed += flash.Sequence() << 32
	case embedded.StoreIn[inRAM, *memory.Blocks]:
		room = min(room, StateBytes)
	}
	buffers.Frame, buffers.State, buffers.Requests = frame[:], program.Snapshot[:room], requestSlots[:]
	buffers.Applied, buffers.Bytes = appliedSlots[:], appliedCells[:]
	node.Init(&settings, &deps, &buffers)
	node.StandBy(board.Identity.Cluster, board.Identity.Self.ID)
	output = embedded.Output{Hold: board.Timing.Hold + board.Timing.LateRelease}
	executor.Init(board.Processor)
	shell.Init(&node, board.Serial)
	shell.Extend(&executor, glue{})
	shell.Greet()
	switch code := node.Start().Code; {
	case code == raft.EmptyStore && len(board.Founders) > 0:
		autoBootstrap()
	case code == raft.Code(embedded.SnapshotTooLarge):
		printRefusal(embedded.SnapshotTooLarge)
	}
	updateAddress()
	for task := taskID(nodeTask); task <= watchdogTask; task++ {
		executor.Add(task)
	}
}

// autoBootstrap asks the other founders to create the cluster.
func autoBootstrap() {
	founders = raft.Configuration{}
	for slot, member := range board.Founders {
		if slot == raft.MaxMembers || founders.Find(member) != 0 {
			printRefusal(embedded.Reason(raft.BadConfiguration))
			return
		}
		founders.Members[slot] = member
		founders.Voters |= 1 << slot
	}
	if founders.Find(board.Identity.Self) == 0 {
		printRefusal(embedded.Reason(raft.BadConfiguration))
		return
	}
	node.AutoBootstrap(0, &board.Identity, &founders)
}

// printRefusal says on the console why the board does not start.
func printRefusal(reason embedded.Reason) {
	shell.Answered(&embedded.Answer{Outcome: embedded.Refused, Reason: reason})
}

// Turn polls the ready tasks once, or sleeps if there are none.
func Turn() { executor.Turn() }
