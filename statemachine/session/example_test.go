package session_test

import (
	"fmt"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// A client that got no response proposes its command again. The command is in the log twice, and is applied once.
func Example() {
	var machine session.Machine
	machine.Format(&session.Memory{
		Slots:     make([]session.TableEntry, 16),
		Responses: make([]byte, 16*session.CellBytes(1)),
	}, new(commandCount))

	var command [session.HeaderBytes + 1]byte
	opened := machine.Apply(1, command[:session.PutOpen(command[:])])
	_, id, _ := session.ParseResponse(opened)

	length := session.PutCommand(command[:], id, 1, 1) // the session's first command, of one byte
	for _, index := range []raft.Index{2, 3} {
		status, _, response := session.ParseResponse(machine.Apply(index, command[:length]))
		fmt.Println(status, response[0])
	}
	// Output:
	// done 1
	// done 1
}

// A commandCount is a state machine that responds with the number of commands that it has applied.
type commandCount [1]byte

func (c *commandCount) Apply(raft.Index, []byte) []byte {
	c[0]++
	return c[:]
}

func (c *commandCount) Query([]byte) []byte  { return c[:] }
func (c *commandCount) SnapshotBytes() int   { return len(c) }
func (c *commandCount) Save(into []byte) int { return copy(into, c[:]) }

func (c *commandCount) Load(from []byte) statemachine.Damage {
	if len(from) != len(c) {
		return statemachine.WrongShape
	}
	copy(c[:], from)
	return statemachine.Intact
}
