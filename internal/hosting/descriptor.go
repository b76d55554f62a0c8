// Package hosting is the contract between a server and the state machine that it hosts. A [Descriptor] tells the server
// all about its state machine, and a [Server] is the part of a server that only package service may use. So neither
// public package has to export a name for the other.
package hosting

import (
	"bytes"
	"io"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A Kind says whose commands a log holds. It is the content of the file datadir.Owner.
type Kind string

// The kinds.
const (
	Direct Kind = "server"
	Store  Kind = "service"
	Custom Kind = "service-machine"
)

// KindIn returns the kind that the content of an owner file names. A file that was written by hand may end in a
// newline.
func KindIn(file []byte) Kind { return Kind(bytes.TrimSpace(file)) }

// InWords describes the kind for an error. It is empty for an unknown one.
func (k Kind) InWords() string {
	switch k {
	case Direct:
		return "a state machine that uses package server directly"
	case Store:
		return "the key-value store"
	case Custom:
		return "a program's own state machine in package service"
	}
	return ""
}

// A Descriptor says what a server hosts. It is filled in once, and can be passed wherever package server takes a state
// machine.
type Descriptor struct {
	// Machine gets the commands of the log. In a service, it is the session layer that wraps Program.
	statemachine.Machine

	Kind     Kind
	Program  *Program
	Sessions Sessions

	// HeaderBytes is the most that the sessions add to a command.
	HeaderBytes int
	// Reply, unless nil, returns what the proposer gets in place of the response that Machine has just given. Servers
	// compare and store only that response.
	Reply func(response []byte) []byte

	// InSessions, unless nil, turns a frozen state of Program into one of Machine, with the present sessions.
	InSessions func(program Frozen) Frozen

	// LoadStore replaces [Program.Load] for the store. If the state is a backup, first is the index at which the new
	// cluster begins, and otherwise 0.
	LoadStore func(from io.Reader, first raft.Index) statemachine.Damage
	// RecoverBefore, unless it is 0, makes a disaster recovery leave out this entry and all later entries.
	RecoverBefore raft.Index
	// Classify reports whether a command is certainly the key-value store's, or certainly not. Both results may be
	// false. It is nil for other state machines.
	Classify func(command []byte) (isOwn, isForeign bool)
}

// Describe returns the descriptor of a machine that was given to package server.
func Describe(m statemachine.Machine) *Descriptor {
	if d, is := m.(*Descriptor); is {
		return d
	}
	p := ProgramOf(m)
	return &Descriptor{Machine: p.Machine, Kind: Direct, Program: p, Sessions: NoSessions{}}
}

// Recorded returns the sessions that belong into the records of the program's database.
func (d *Descriptor) Recorded() RecordedSessions {
	if d.Program.table != nil {
		return recordedTable{d.Program.table}
	}
	return d.Sessions
}

// Executes reports whether a command that is applied next reaches a custom state machine. If not, a table of sessions
// responds in its place.
func (d *Descriptor) Executes(command []byte) bool {
	if d.Kind == Store || d.Sessions.Fresh([][]byte{command}) == 0 {
		return false
	}
	if d.Program.table == nil {
		return true
	}
	inner, _ := d.Sessions.Unwrap(command)
	_, isFresh := (&SessionBatch{Table: d.Program.table}).Add(inner)
	return isFresh
}

// FreezeWhole captures the sessions and the inner state machine in one state, as versions 1 and 2 of a snapshot hold
// them. A streamed state has no length in those versions either, because every supported binary can read such a frame.
func (d *Descriptor) FreezeWhole() Frozen {
	switch {
	case d.Program.Streaming == nil:
		return freezeMeasured(d.Machine)
	case d.InSessions == nil:
		return d.Program.Freeze()
	}
	return d.InSessions(d.Program.Freeze())
}

// LoadWhole replaces the state of the sessions and of the inner state machine, from a snapshot that holds both. The
// error is as for [Program.Load].
func (d *Descriptor) LoadWhole(from io.Reader) (statemachine.Damage, error) {
	return d.Program.Explain(statemachine.LoadState(d.Machine, from))
}

// LoadProgram replaces the state of the inner state machine, which the sessions wrap.
func (d *Descriptor) LoadProgram(from io.Reader, first raft.Index) (statemachine.Damage, error) {
	if d.LoadStore != nil {
		return d.LoadStore(from, first), nil
	}
	return d.Program.Load(from)
}
