package applier

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/driftless-raft/driftless/internal/firststate"
	"github.com/driftless-raft/driftless/internal/hosting"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
	"github.com/driftless-raft/driftless/statemachine"
)

// A State is the state machine that the log drives: the program's own, and the cluster's metadata around it. A recovery
// uses it directly, and a server through its [Applier].
type State struct {
	Metadata

	hosted     *hosting.Descriptor
	versionMax uint32                                     // the newest version that the program's machine supports; 0 in a recovery
	batchEnd   raft.Index                                 // the last entry that the machine was told to expect
	onAddress  func(raft.Index, raft.ID, peers.Addresses) // called before an address changes; or nil
	first      firststate.Fingerprint                     // of the program's machine at its start, or zero
	recovered  hosting.Transaction                        // of commands that no server commits
	standIn    *standIn                                   // nil in a recovery
	abandoned  atomic.Bool                                // see [Applier.Abandon]
}

// NewState returns the state before the first entry.
func NewState(machine statemachine.Machine) *State {
	first := Metadata{Addresses: map[raft.ID]peers.Addresses{}, ClusterVersion: 1, MachineVersion: 1}
	s := &State{Metadata: first, hosted: hosting.Describe(machine)}
	s.recovered = hosting.Transaction{Program: s.hosted.Program, Commit: s.commitRecovered}
	return s
}

// Apply applies an entry, and returns the program's response if it was a command for the program.
func (s *State) Apply(e *raft.Entry) (response []byte) {
	if e.Kind == raft.Command {
		s.applyMetadata(e.Index, e.Data)
		s.standIn.call(func() {
			response = s.execute(e.Index, e.Data)
			if s.HasDigest {
				s.Digest.Add(e.Index, e.Data, response)
				s.Digest.State = s.hosted.Program.Digest()
			}
		})
	}
	s.Applied = e.Index
	return response
}

// execute applies a command if it is the program's.
func (s *State) execute(index raft.Index, command []byte) []byte {
	if len(command) == 0 || command[0] != ProgramCommand {
		return nil
	}
	if s.hosted.Kind == hosting.Direct { // package service copies them itself, except for the store
		command = slices.Clone(command) // the machine may keep or change them
	}
	defer s.explainPanic(index)
	return s.hosted.Apply(index, command[1:])
}

// explainPanic adds the way out to a machine's panic, which every server meets again at each start.
func (s *State) explainPanic(index raft.Index) {
	switch cause := recover(); {
	case cause == nil:
	case s.batchEnd > index:
		panic(fmt.Sprintf("the state machine has panicked in the batch of entries %d to %d: %v\n"+
			"Fix the application, or run it without batches to learn the entry", index, s.batchEnd, cause))
	default:
		panic(fmt.Sprintf("the state machine has panicked at entry %d: %v\n"+
			"Fix the application, or create a cluster without that entry and all later ones: driftless cluster "+
			"recover DIRECTORY --before %[1]d", index, cause))
	}
}

// applyMetadata applies a command if it is the server's own.
func (s *State) applyMetadata(index raft.Index, command []byte) {
	if len(command) == 0 {
		return
	}
	switch command[0] {
	case addressCommand:
		if id, a, valid := DecodeAddress(command); valid {
			s.reportAddress(index, id, a)
			s.Addresses[id] = a
		}
	case clusterVersionCommand:
		if version, valid := DecodeClusterVersion(command); valid {
			before := s.ClusterVersion
			s.ClusterVersion = max(before, version)
			s.HasDigest = s.HasDigest ||
				before < protocol.DigestsFeatureLevel && s.ClusterVersion >= protocol.DigestsFeatureLevel ||
				s.ClusterVersion >= protocol.StreamsFeatureLevel
		}
	case machineVersionCommand:
		if len(command) == 5 {
			s.MachineVersion = max(s.MachineVersion, binary.LittleEndian.Uint32(command[1:]))
		}
	}
}

// reportAddress calls onAddress if the entry at the index changes a member's addresses.
func (s *State) reportAddress(index raft.Index, id raft.ID, a peers.Addresses) {
	if s.onAddress != nil && s.Addresses[id] != a {
		s.onAddress(index, id, a)
	}
}
