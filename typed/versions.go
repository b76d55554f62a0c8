package typed

import (
	"bytes"
	"log/slog"
	"math"
	"reflect"
	"sync"

	"github.com/driftless-raft/driftless/internal/hosting"
)

// A Versioned state is [statemachine.Versioned] with decoded commands. A command with a field that this program does not
// know is refused before it reaches the log. A command that names a new field needs that field's version, even if the
// value is null or zero. So tag new fields of the state and of commands with omitzero: then the older program can read
// both until they are used.
//
// Tag such a field of a command with its version too, as in `json:",omitzero" since:"2"`. Without that, the version is
// guessed: Needs is called with copies of the command in which the field is set.
type Versioned[Command any] interface {
	Version() uint32
	Needs(command Command) uint32
}

type ignoredForm = hosting.IgnoredForm

// warned holds the near misses that were logged. A test makes thousands of machines.
var warned sync.Map

func versionsOf[Command any](state any) (version uint32, needs func(command []byte) uint32) {
	numbered, hasVersion := state.(interface{ Version() uint32 })
	ofDecoded := needsOf[Command](state)
	if !hasVersion || ofDecoded == nil {
		for _, miss := range hosting.MistypedVersions(state, reflect.TypeFor[Command]().String()) {
			if miss.LosesWrites {
				panic("typed: acknowledged commands would be lost: " + miss.Text)
			}
			if _, was := warned.LoadOrStore(miss.Text, nil); !was {
				slog.Warn("a setting needs attention", "problem", miss.Text)
			}
		}
		return 1, func([]byte) uint32 { return 1 }
	}
	fields := &fieldVersions{command: reflect.TypeFor[Command](), newest: numbered.Version()}
	fields.stated = func(encoded []byte) uint32 {
		var command Command
		if decodeRequest(encoded, &command) != nil || string(bytes.TrimSpace(encoded)) == "null" {
			return math.MaxUint32
		}
		return ofDecoded(&command, encoded)
	}
	return fields.newest, fields.needs
}

// needsOf returns a state's method Needs in any form whose meaning is clear, or nil.
func needsOf[Command any](state any) func(decoded *Command, encoded []byte) uint32 {
	switch s := state.(type) {
	case interface{ Needs(command Command) uint32 }:
		return func(decoded *Command, _ []byte) uint32 { return s.Needs(*decoded) }
	case interface{ Needs(command *Command) uint32 }:
		return func(decoded *Command, _ []byte) uint32 { return s.Needs(decoded) }
	case interface{ Needs(command []byte) uint32 }:
		return func(_ *Command, encoded []byte) uint32 { return s.Needs(encoded) }
	}
	return nil
}

// Version implements [statemachine.Versioned].
func (m *Machine) Version() uint32 { return m.version }

// Needs implements [statemachine.Versioned].
func (m *Machine) Needs(command []byte) uint32 { return m.needs(command) }
