package simtest

import (
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/statemachine"
)

// methodNames are the names that a failure report uses for the steps of saving and loading a snapshot. The test always
// calls the methods of [statemachine.Machine], but a report should name the methods that the user has written, which
// differ if the state machine is behind an adapter.
type methodNames struct{ size, save, load, freeze, loadFrom string }

var (
	machineNames   = methodNames{"SnapshotBytes", "Save", "Load", "Freeze", "LoadFrom"}
	streamingNames = methodNames{"Snapshot", "Snapshot", "Restore", "Snapshot", "Restore"}
	typedNames     = methodNames{"JSON encoding", "JSON encoding", "JSON decoding", "JSON encoding", "JSON decoding"}
)

func methodNamesOf(m statemachine.Machine) methodNames {
	own := hosting.ProgramOf(m).Own()
	_, isMachine := own.(statemachine.Machine)
	_, isStreaming := own.(statemachine.Streaming)
	switch {
	case stateInTyped(own) != nil:
		return typedNames
	case isMachine && !isStreaming:
		return machineNames
	}
	return streamingNames // An FSM of hashicorp/raft has these methods too.
}

// usersValue returns the value that the user has written, if machine is an adapter around it, and otherwise machine.
func usersValue(machine any) any {
	m, isMachine := machine.(statemachine.Machine)
	if !isMachine {
		return machine
	}
	own := hosting.ProgramOf(m).Own()
	if state := stateInTyped(own); state != nil {
		return state
	}
	return own
}
