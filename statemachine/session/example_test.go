package session_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A client that got no answer proposes its command again. It is in the log twice, and adds 5
// once.
func Example() {
	var registers register.Machine
	var machine session.Machine
	machine.Format(&session.Memory{
		Slots:     make([]session.TableEntry, 16),
		Responses: make([]byte, 16*session.CellBytes(register.ResponseBytes)),
	}, &registers)

	var command [session.HeaderBytes + register.CommandBytes]byte
	opened := machine.Apply(1, command[:session.PutOpen(command[:])])
	_, id, _ := session.ParseResponse(opened)

	length := register.PutAdd(command[session.HeaderBytes:], 3, 5)
	length = session.PutCommand(command[:], id, 1, length) // the session's first
	for _, index := range []raft.Index{2, 3} {
		status, _, response := session.ParseResponse(machine.Apply(index, command[:length]))
		_, value := register.ParseResponse(response)
		fmt.Println(status, value)
	}
	// Output:
	// done 5
	// done 5
}
