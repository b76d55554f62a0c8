package server

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/machines"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/peers"
	"github.com/driftless-raft/driftless/statemachine"
)

// A command in the log begins with one of these bytes. Numbers are little endian.
const (
	programCommand        = 1 // the program's command
	addressCommand        = 2 // id (4 bytes), length (2 bytes), address for peers, address for clients
	clusterVersionCommand = 3 // cluster version (4 bytes)
	machineVersionCommand = 4 // version of the program's machine (4 bytes)

	commandHeaderBytes = 1 // in front of a program's command
)

// A replicatedState is the state machine that the log drives: the program's own, and around it the cluster's metadata,
// which are the addresses of members and the cluster version.
type replicatedState struct {
	program        statemachine.Machine
	host           machines.Host // program, or a host without sessions around it
	machineVersion uint32
	versionMax     uint32     // the newest version that the program's machine supports; 0 in a recovery
	batchEnd       raft.Index // the last entry that the machine was told to expect
	refusal        error      // the machine's own reason for not loading a snapshot
	replayed       bool       // the last snapshot was a backup with commands, which a later program may apply otherwise
	framed         bool       // program is package service's: see [protocol.Framed]
	applied        raft.Index
	addresses      map[raft.ID]peers.Addresses
	clusterVersion uint32
	hasDigest      bool // digestClusterVersion is in force
	digest         divergence.Digest
	firstDigest    uint64                                     // the program's, before any command
	onAddress      func(raft.Index, raft.ID, peers.Addresses) // called before an address changes; or nil
	standIn        *standIn                                   // or nil. It never looks at program and digest
}

func newReplicatedState(program statemachine.Machine) *replicatedState {
	r := &replicatedState{
		program: program, framed: protocol.IsFramed(program), addresses: map[raft.ID]peers.Addresses{}, clusterVersion: 1,
		host: machines.HostOf(program), machineVersion: 1,
	}
	r.firstDigest = r.stateDigest()
	return r
}

// encodeAddressCommand returns the command that sets a member's addresses.
func encodeAddressCommand(id raft.ID, a peers.Addresses) []byte {
	command := binary.LittleEndian.AppendUint32([]byte{addressCommand}, uint32(id))
	command = binary.LittleEndian.AppendUint16(command, uint16(len(a.Peer)))
	return append(append(command, a.Peer...), a.Client...)
}

// decodeAddressCommand returns false if the command is another one.
func decodeAddressCommand(command []byte) (id raft.ID, a peers.Addresses, valid bool) {
	const head = 7
	if len(command) < head || len(command) > head+2*peers.MaxAddressBytes || command[0] != addressCommand {
		return 0, peers.Addresses{}, false
	}
	id, rest := raft.ID(binary.LittleEndian.Uint32(command[1:])), command[head:]
	length := int(binary.LittleEndian.Uint16(command[5:]))
	if length > len(rest) {
		return 0, peers.Addresses{}, false
	}
	return id, peers.Addresses{Peer: string(rest[:length]), Client: string(rest[length:])}, true
}

// encodeClusterVersionCommand returns the command that raises the cluster version.
func encodeClusterVersionCommand(version uint32) []byte {
	return binary.LittleEndian.AppendUint32([]byte{clusterVersionCommand}, version)
}

// decodeClusterVersionCommand returns false if the command is another one.
func decodeClusterVersionCommand(command []byte) (version uint32, valid bool) {
	if len(command) != 5 || command[0] != clusterVersionCommand {
		return 0, false
	}
	return binary.LittleEndian.Uint32(command[1:]), true
}

// encodeMachineVersionCommand returns the command that raises the version of the program's machine.
func encodeMachineVersionCommand(version uint32) []byte {
	return binary.LittleEndian.AppendUint32([]byte{machineVersionCommand}, version)
}

// isForProgram reports whether an entry holds a command of the program.
func isForProgram(e *raft.Entry) bool {
	return e.Kind == raft.Command && len(e.Data) > 0 && e.Data[0] == programCommand
}

// apply applies an entry, and returns the program's response if it was a command for the program.
func (r *replicatedState) apply(e *raft.Entry) (response []byte) {
	if e.Kind == raft.Command {
		r.applyMetadata(e.Index, e.Data)
		r.standIn.release()
		response = r.execute(e.Index, e.Data)
		if r.hasDigest {
			r.digest.Add(e.Index, e.Data, response)
			r.digest.State = r.stateDigest()
		}
		r.standIn.acquire()
	}
	r.applied = e.Index
	return response
}

// stateDigest returns the program's digest of its state, or 0 if it keeps none.
func (r *replicatedState) stateDigest() uint64 { return machines.Digest(r.host.Inner()) }

// execute applies a command if it is the program's.
func (r *replicatedState) execute(index raft.Index, command []byte) []byte {
	if len(command) == 0 || command[0] != programCommand {
		return nil
	}
	if !r.framed { // package service copies them itself, except for the store
		command = slices.Clone(command) // the machine may keep or change them
	}
	defer r.explainPanic(index)
	return r.program.Apply(index, command[1:])
}

// explainPanic adds the way out to a machine's panic, which every server meets again at each start.
func (r *replicatedState) explainPanic(index raft.Index) {
	switch cause := recover(); {
	case cause == nil:
	case r.batchEnd > index:
		panic(fmt.Sprintf("the state machine has panicked in the batch of entries %d to %d: %v\nMend the program, or "+
			"run it without batches to learn the entry", index, r.batchEnd, cause))
	default:
		panic(fmt.Sprintf("the state machine has panicked at entry %d: %v\nMend the program, or create a cluster without "+
			"that entry and all later ones: driftless cluster recover DIRECTORY --before %[1]d", index, cause))
	}
}

// programBytes returns the length of the program's snapshot.
func (r *replicatedState) programBytes() int {
	r.standIn.release()
	defer r.standIn.acquire()
	return r.program.SnapshotBytes()
}

// applyMetadata applies a command if it is the server's own.
func (r *replicatedState) applyMetadata(index raft.Index, command []byte) {
	if len(command) == 0 {
		return
	}
	switch command[0] {
	case addressCommand:
		if id, a, valid := decodeAddressCommand(command); valid {
			r.reportAddress(index, id, a)
			r.addresses[id] = a
		}
	case clusterVersionCommand:
		if version, valid := decodeClusterVersionCommand(command); valid {
			before := r.clusterVersion
			r.clusterVersion = max(before, version)
			r.hasDigest = r.hasDigest || before < digestClusterVersion && r.clusterVersion >= digestClusterVersion ||
				r.clusterVersion >= streamClusterVersion
		}
	case machineVersionCommand:
		if len(command) == 5 {
			r.machineVersion = max(r.machineVersion, binary.LittleEndian.Uint32(command[1:]))
		}
	}
}

// reportAddress calls onAddress if the entry at the index changes a member's addresses.
func (r *replicatedState) reportAddress(index raft.Index, id raft.ID, a peers.Addresses) {
	if r.onAddress != nil && r.addresses[id] != a {
		r.onAddress(index, id, a)
	}
}
