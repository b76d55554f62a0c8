package contract

import (
	"fmt"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

const (
	sessionsMax  = 16
	commandBytes = session.HeaderBytes + register.CommandBytes
)

// NewMachine returns a new instance of the state machine that every server under test must run. It consists of the
// registers of [register.Machine], wrapped in a [session.Machine] with 16 sessions. Commands and responses are at most
// 35 bytes long. If you reimplement the state machine, it must give the same responses, byte for byte.
func NewMachine() statemachine.Machine {
	cell := session.CellBytes(register.ResponseBytes)
	m := new(session.Machine)
	memory := session.Memory{Slots: make([]session.TableEntry, sessionsMax), Responses: make([]byte, sessionsMax*cell)}
	m.Format(&memory, new(register.Machine))
	return m
}

// An opcode is what a command does to its register.
type opcode uint8

const (
	write          opcode = iota // set the register to value
	add                          // add value to the register
	compareAndSwap               // set the register to value if it holds old
)

// A commandID identifies a command. A retry uses the same ID.
type commandID struct {
	session  uint64
	sequence uint64
}

// A command is one operation of one client.
type command struct {
	commandID
	opcode   opcode
	register int
	value    uint64
	old      uint64
}

// encode serializes the command.
func (c *command) encode() []byte {
	b := make([]byte, commandBytes)
	body := b[session.HeaderBytes:]
	length := 0
	switch c.opcode {
	case write:
		length = register.PutWrite(body, uint8(c.register), c.value)
	case add:
		length = register.PutAdd(body, uint8(c.register), c.value)
	case compareAndSwap:
		length = register.PutCompareAndSwap(body, uint8(c.register), c.old, c.value)
	}
	return b[:session.PutCommand(b, c.session, c.sequence, length)]
}

// String describes the command for failure reports.
func (c *command) String() string {
	name := fmt.Sprintf("command %d of session %d", c.sequence, c.session)
	switch c.opcode {
	case write:
		return fmt.Sprintf("%s: set register %d to %d", name, c.register, c.value)
	case add:
		return fmt.Sprintf("%s: add %d to register %d", name, c.value, c.register)
	case compareAndSwap:
		return fmt.Sprintf("%s: set register %d from %d to %d", name, c.register, c.old, c.value)
	}
	return name
}

// An answer is the register's value after a command or a read.
type answer struct {
	value   uint64
	refused bool // a compareAndSwap found another value than it expected
}

// parseResponse parses the state machine's response to a command. It returns false if the session or the register
// rejected the command. A retry of a command that has taken effect counts as a success.
func parseResponse(response []byte) (answer, bool) {
	status, _, body := session.ParseResponse(response)
	if status != session.Done {
		return answer{}, false
	}
	return parseAnswer(body)
}

// parseAnswer reads a register's response to a command or a query.
func parseAnswer(body []byte) (answer, bool) {
	outcome, value := register.ParseResponse(body)
	return answer{value: value, refused: outcome == register.Mismatch}, outcome == register.Done || outcome == register.Mismatch
}

// readQuery encodes a read of a register.
func readQuery(of int) []byte {
	var b [register.CommandBytes]byte
	return b[:register.PutRead(b[:], uint8(of))]
}
