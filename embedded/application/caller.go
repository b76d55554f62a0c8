package application

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// callResponseBytes is the longest response that a session keeps. Snapshots have one for each member.
const callResponseBytes = 32

// The caller's memory. The linker drops it unless CallerFor is used.
var (
	caller         embedded.Caller
	callerMemory   session.Memory
	callSessions   [raft.MaxMembers]session.TableEntry
	callResponses  [raft.MaxMembers * (1 + callResponseBytes)]byte
	callBuffer     [messageBytes]byte
	callingProgram *Program

	// These are nil without a caller.
	startCaller func()
	pollCaller  func(now raft.Instant) raft.Instant
)

// CallerFor returns the [embedded.Caller] with which the [Program.Task] of p sends exactly-once commands and
// linearizable queries. The task is also run whenever a response arrives. Call CallerFor on all boards, before you pass
// the same pointer p to [RunProgram].
//
// A request may be at most 235 bytes long, the response to a command 32 bytes, and the result of a query 256 bytes. The
// Caller's sessions add 467 bytes to each snapshot.
func CallerFor(p *Program) *embedded.Caller {
	callingProgram, startCaller = p, initCaller
	return &caller
}

func initCaller() {
	callerMemory.Slots, callerMemory.Responses = callSessions[:], callResponses[:]
	caller.Init(&node, program.Machine, &callerMemory, callBuffer[:])
	program.Machine, pollCaller = callerGlue{}, wakeAtAnswer
}

// wakeAtAnswer polls the caller, and wakes the program's task if that completes the request. A response that arrives
// with an applied entry wakes the task anyway.
func wakeAtAnswer(now raft.Instant) raft.Instant {
	before := caller.IsAnswered()
	deadline := caller.Poll(now)
	if caller.IsAnswered() && !before {
		executor.Wake(programTask)
	}
	return deadline
}

// callerGlue presents the caller as the node's state machine.
type callerGlue struct{}

// Apply implements [statemachine.Machine].
func (callerGlue) Apply(i raft.Index, command []byte) []byte { return caller.Apply(i, command) }

// Query implements [statemachine.Machine].
func (callerGlue) Query(question []byte) []byte { return caller.Query(question) }

// SnapshotBytes implements [statemachine.Machine].
func (callerGlue) SnapshotBytes() int { return caller.SnapshotBytes() }

// Save implements [statemachine.Machine].
func (callerGlue) Save(into []byte) int { return caller.Save(into) }

// Load implements [statemachine.Machine].
func (callerGlue) Load(from []byte) statemachine.Damage { return caller.Load(from) }
