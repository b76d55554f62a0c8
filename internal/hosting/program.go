package hosting

import (
	"io"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Program is the machine of a program, or the store, with its abilities. One that it lacks is nil.
type Program struct {
	Machine   statemachine.Machine
	Streaming statemachine.Streaming
	Database  statemachine.Durable
	Versions  statemachine.Versioned
	Batcher   Batcher
	// Imports says that it starts with the data of an earlier cluster, as that of adapters/hashicorp may.
	Imports bool

	digest func() uint64
}

// A Batcher is told the commands of the next calls of Apply, and may carry them all out at once. Nothing else is called
// in between but Digest. The adapter for hashicorp/raft is one.
type Batcher interface {
	ExpectBatch(indexes []raft.Index, commands [][]byte)
}

type (
	digester interface{ Digest() uint64 }
	importer interface{ StartsFromImport() bool }
)

// ProgramOf finds out what a machine can do. No other code asks a machine for that.
func ProgramOf(m statemachine.Machine) *Program {
	p, own := &Program{Machine: m}, any(m)
	if adapted, is := m.(interface{ Unwrap() statemachine.Streaming }); is {
		own = adapted.Unwrap()
	}
	p.Streaming, _ = own.(statemachine.Streaming)
	p.Database, _ = own.(statemachine.Durable)
	p.Versions, _ = own.(statemachine.Versioned)
	p.Batcher, _ = own.(Batcher)
	if d, is := own.(digester); is {
		p.digest = d.Digest
	}
	if i, is := own.(importer); is {
		p.Imports = i.StartsFromImport()
	}
	return p
}

// Digest returns the machine's digest of its state, or 0 if it keeps none.
func (p *Program) Digest() uint64 {
	if p.digest == nil {
		return 0
	}
	return p.digest()
}

// Version returns the newest version that the machine supports.
func (p *Program) Version() uint32 {
	if p.Versions == nil {
		return 1
	}
	return max(1, p.Versions.Version())
}

// Needs returns the version that has introduced a command. Any goroutine may call it.
func (p *Program) Needs(command []byte) uint32 {
	if p.Versions == nil || command == nil {
		return 1
	}
	return p.Versions.Needs(command)
}

// Load replaces a machine's state by all of a stream. The error is the machine's own reason for the damage, if any.
func (p *Program) Load(from io.Reader) (statemachine.Damage, error) {
	if p.Streaming == nil {
		return statemachine.LoadState(p.Machine, from), nil
	}
	if err := p.Streaming.Restore(from); err != nil {
		return statemachine.WrongFormat, err
	}
	if _, err := io.Copy(io.Discard, from); err != nil { // A decoder may stop before the end.
		return statemachine.Truncated, err
	}
	return statemachine.Intact, nil
}
