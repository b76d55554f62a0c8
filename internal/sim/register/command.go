package register

import "encoding/binary"

// A command's first byte is its [Kind], and its second byte is the number of the register. Numbers are little endian:
//
//	1, register, value (8 bytes)                       write
//	2, register, value (8 bytes)                       add, modulo 2⁶⁴
//	3, register, expected (8 bytes), value (8 bytes)   compare and swap
//
// A query is the byte 4 and the number of the register. A response or a query result is an [Outcome], followed by the
// register's value after the operation (8 bytes).
const (
	read = 4

	questionBytes = 2

	// CommandBytes is the length of the longest command.
	CommandBytes = 18
	// ResponseBytes is the length of every response and every query result.
	ResponseBytes = 9
)

// An Outcome says whether a command or a query has succeeded. [ParseResponse] returns it together with a value.
type Outcome uint8

// The outcomes.
const (
	// Done means that the operation has succeeded. The value is the register's value after the operation.
	Done Outcome = iota + 1
	// Mismatch means that a compare-and-swap has changed nothing, because the register did not hold the expected value.
	// The value is the register's actual value.
	Mismatch
	// Malformed means that the bytes are not a valid command or query, for example because the register does not exist.
	Malformed
)

// String returns the outcome's name.
func (o Outcome) String() string {
	switch o {
	case Done:
		return "done"
	case Mismatch:
		return "mismatch"
	case Malformed:
		return "malformed"
	}
	return "unknown outcome"
}

// A Kind is the operation that a command performs.
type Kind uint8

// The kinds of commands.
const (
	// Write sets a register to a value.
	Write Kind = 1
	// Add adds a value to a register, modulo 2⁶⁴.
	Add Kind = 2
	// CompareAndSwap sets a register to a value if the register holds the expected value.
	CompareAndSwap Kind = 3
)

// A Command is a decoded command, as [ParseCommand] returns it.
type Command struct {
	// Kind is the operation to perform.
	Kind Kind
	// Register is the number of the register, which is less than [Registers].
	Register uint8
	// Expected is the value that a [CompareAndSwap] expects the register to hold. It is 0 for the other kinds.
	Expected uint64
	// Value is the value to write, to add or to swap in.
	Value uint64
}

// ParseCommand decodes a command, and reports whether it is valid. Ignore the Command if it is not.
func ParseCommand(command []byte) (Command, bool) {
	if len(command) < 10 || command[1] >= Registers {
		return Command{}, false
	}
	c := Command{Kind: Kind(command[0]), Register: command[1], Value: binary.LittleEndian.Uint64(command[2:])}
	switch c.Kind {
	case Write, Add:
		return c, len(command) == 10
	case CompareAndSwap:
		if len(command) != CommandBytes {
			return c, false
		}
		c.Expected, c.Value = c.Value, binary.LittleEndian.Uint64(command[10:])
		return c, true
	}
	return c, false
}

// PutWrite encodes the command that sets a register to value, and returns the command's length. It panics if into is
// too short. [CommandBytes] bytes are always enough.
func PutWrite(into []byte, register uint8, value uint64) int {
	return put(into, Write, register, value)
}

// PutAdd encodes the command that adds value to a register, modulo 2⁶⁴, and returns the command's length. It panics if
// into is too short. [CommandBytes] bytes are always enough.
func PutAdd(into []byte, register uint8, value uint64) int { return put(into, Add, register, value) }

// PutCompareAndSwap encodes the command that sets a register to value if the register holds expected, and returns the
// command's length. It panics if into is shorter than [CommandBytes].
func PutCompareAndSwap(into []byte, register uint8, expected, value uint64) int {
	n := put(into, CompareAndSwap, register, expected)
	binary.LittleEndian.PutUint64(into[n:], value)
	return n + 8
}

// PutRead encodes the query that reads a register, and returns the query's length. It panics if into is shorter than
// two bytes.
func PutRead(into []byte, register uint8) int {
	into[0], into[1] = read, register
	return questionBytes
}

func put(into []byte, kind Kind, register uint8, value uint64) int {
	into[0], into[1] = byte(kind), register
	binary.LittleEndian.PutUint64(into[2:], value)
	return 10
}

// ParseResponse decodes a response or a query result. It returns the outcome and the register's value after the
// operation. If response has the wrong length, it returns [Malformed] and 0.
func ParseResponse(response []byte) (Outcome, uint64) {
	if len(response) != ResponseBytes {
		return Malformed, 0
	}
	return Outcome(response[0]), binary.LittleEndian.Uint64(response[1:])
}
