package typed

import (
	"bytes"
	"math"
)

// A Versioned state is [statemachine.Versioned] with decoded commands. A command with a field that this program does not
// know is refused before it reaches the log. Tag new fields of the state and of commands with omitzero, so that the older
// program can read both until they are used.
type Versioned[Command any] interface {
	Version() uint32
	Needs(command Command) uint32
}

func versionsOf[Command any](state any) (version uint32, needs func(command []byte) uint32) {
	versioned, is := state.(Versioned[Command])
	if !is {
		return 1, func([]byte) uint32 { return 1 }
	}
	return versioned.Version(), func(encoded []byte) uint32 {
		var command Command
		if decodeRequest(encoded, &command) != nil || string(bytes.TrimSpace(encoded)) == "null" {
			return math.MaxUint32
		}
		return versioned.Needs(command)
	}
}

// Version implements [statemachine.Versioned].
func (m *Machine) Version() uint32 { return m.version }

// Needs implements [statemachine.Versioned].
func (m *Machine) Needs(command []byte) uint32 { return m.needs(command) }
