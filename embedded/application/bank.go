package application

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/bank"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

const (
	sessions      = 16
	responseBytes = 1 + bank.ResponseBytes // of a command within a session

	// StateBytes is the default limit on the size of a snapshot, for which [FlashLog] and [RAMLog] have room. It is the
	// size of the largest snapshot of the state machine that [RunBank] runs.
	StateBytes = 20 + 12 + sessions*(28+responseBytes) + bank.SnapshotBytesMax
)

// The bank's memory. The linker drops it unless RunBank or StartBank is used.
var (
	table            session.Machine
	values           bank.Machine
	backing          session.Memory
	sessionSlots     [sessions]session.TableEntry
	sessionResponses [sessions * responseBytes]byte

	bankProgram = Program{
		Machine: tableGlue{}, Relays: func() uint16 { return values.Relays() },
		Help: bank.Help, Parse: bank.Parse,
		Print: func(to embedded.Console, command []byte) { bank.Print(to, command) }, PrintResponse: printBankResponse,
	}
)

// RunBank is like [RunProgram], but runs the standard state machine, [bank.Machine], wrapped in a session table. It
// never returns.
//
// Commands for the bank's registers must be sent in a session. A register command without a session changes nothing.
// Its outcome is still "done", but the response is the session table's refusal.
func RunBank(b *Board) {
	StartBank(b)
	executor.Run()
}

// StartBank is like [StartProgram], but for the state machine that [RunBank] runs.
func StartBank(b *Board) {
	values = bank.Machine{}
	backing.Slots, backing.Responses = sessionSlots[:], sessionResponses[:]
	table.Format(&backing, bankGlue{})
	StartProgram(b, &bankProgram)
}

func printBankResponse(to embedded.Console, response []byte) bool {
	if !bank.Owns(response) {
		return false
	}
	bank.PrintResponse(to, response)
	return true
}

// tableGlue is the bank with the session table.
type tableGlue struct{}

// Apply implements [statemachine.Machine]. The session table deduplicates
// commands sent in a session. Typed commands have no session and go straight
// to the bank, whose commands are idempotent.
func (tableGlue) Apply(i raft.Index, command []byte) []byte {
	if bank.Owns(command) {
		return values.Apply(i, command)
	}
	return table.Apply(i, command)
}

// Query implements [statemachine.Machine].
func (tableGlue) Query(question []byte) []byte { return values.Query(question) }

// SnapshotBytes implements [statemachine.Machine].
func (tableGlue) SnapshotBytes() int { return table.SnapshotBytes() }

// Save implements [statemachine.Machine].
func (tableGlue) Save(into []byte) int { return table.Save(into) }

// Load implements [statemachine.Machine].
func (tableGlue) Load(from []byte) statemachine.Damage { return table.Load(from) }

// bankGlue is the bank without the session table.
type bankGlue struct{}

// Apply implements [statemachine.Machine].
func (bankGlue) Apply(i raft.Index, command []byte) []byte { return values.Apply(i, command) }

// Query implements [statemachine.Machine].
func (bankGlue) Query(question []byte) []byte { return values.Query(question) }

// SnapshotBytes implements [statemachine.Machine].
func (bankGlue) SnapshotBytes() int { return values.SnapshotBytes() }

// Save implements [statemachine.Machine].
func (bankGlue) Save(into []byte) int { return values.Save(into) }

// Load implements [statemachine.Machine].
func (bankGlue) Load(from []byte) statemachine.Damage { return values.Load(from) }
