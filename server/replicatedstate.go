package server

import (
	"encoding/binary"
	"io"
	"maps"
	"slices"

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

	commandHeaderBytes = 1 // in front of a program's command
)

// A replicatedState is the state machine that the log drives: the program's own, and around it the cluster's metadata,
// which are the addresses of members and the cluster version.
type replicatedState struct {
	program        statemachine.Machine
	framed         bool // program is package service's: see [protocol.Framed]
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
func (r *replicatedState) stateDigest() uint64 {
	if keeps, is := r.program.(statemachine.Digester); is {
		return keeps.Digest()
	}
	return 0
}

// execute applies a command if it is the program's.
func (r *replicatedState) execute(index raft.Index, command []byte) []byte {
	if len(command) == 0 || command[0] != programCommand {
		return nil
	}
	if !r.framed { // package service copies them itself, except for the store
		command = slices.Clone(command) // the machine may keep or change them
	}
	return r.program.Apply(index, command[1:])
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
			r.hasDigest = r.hasDigest || before < digestClusterVersion && r.clusterVersion >= digestClusterVersion
		}
	}
}

// reportAddress calls onAddress if the entry at the index changes a member's addresses.
func (r *replicatedState) reportAddress(index raft.Index, id raft.ID, a peers.Addresses) {
	if r.onAddress != nil && r.addresses[id] != a {
		r.onAddress(index, id, a)
	}
}

// The body of a snapshot, numbers little endian:
//
//	8 + 8    the digests of commands and responses, since version 2
//	4 bytes  cluster version
//	4 bytes  number of members with addresses
//	         for each, by rising id:
//	4 bytes    id
//	2 + 2      the lengths of its addresses
//	…          both addresses
//	…        the program's snapshot
//
// Without a digest version 1 is written, which programs of cluster version 1 can read.
var (
	stateFormat              = statemachine.Format{Name: [4]byte{'r', 'o', 's', 't'}, Version: 2}
	stateFormatWithoutDigest = statemachine.Format{Name: stateFormat.Name, Version: 1}
)

// freeze returns the length of a snapshot of the present state, and a function that writes it, which another goroutine may
// call while this state changes.
func (r *replicatedState) freeze() (uint64, func(io.Writer) error) {
	format, head := &stateFormatWithoutDigest, []byte(nil)
	if r.hasDigest {
		format, head = &stateFormat, r.digest.EncodeStored(nil)
	}
	head = binary.LittleEndian.AppendUint32(head, r.clusterVersion)
	head = binary.LittleEndian.AppendUint32(head, uint32(len(r.addresses)))
	for _, id := range slices.Sorted(maps.Keys(r.addresses)) {
		p := r.addresses[id]
		head = binary.LittleEndian.AppendUint32(head, uint32(id))
		head = binary.LittleEndian.AppendUint16(head, uint16(len(p.Peer)))
		head = binary.LittleEndian.AppendUint16(head, uint16(len(p.Client)))
		head = append(append(head, p.Peer...), p.Client...)
	}
	r.standIn.release()
	defer r.standIn.acquire()
	program := statemachine.Freeze(r.program)
	body := uint64(len(head) + program.SnapshotBytes())
	return statemachine.FrameBytes + body, func(to io.Writer) error {
		_, err := format.Write(to, body, func(to io.Writer) error {
			if _, err := to.Write(head); err != nil {
				return err
			}
			return statemachine.WriteState(program, to)
		})
		return err
	}
}

// load replaces the state by a snapshot's. If it returns damage the state must not be used any more.
func (r *replicatedState) load(from io.Reader) statemachine.Damage {
	var metadata replicatedState
	damage := r.read(from, &metadata)
	if damage == statemachine.Intact {
		r.adopt(&metadata)
	}
	return damage
}

// read is the part of load that takes long. It changes only the program's state.
func (r *replicatedState) read(from io.Reader, metadata *replicatedState) statemachine.Damage {
	return stateFormat.Read(from, func(version uint32, body io.Reader) statemachine.Damage {
		metadata.hasDigest = version > stateFormatWithoutDigest.Version
		if err := metadata.loadMetadata(body); err != nil {
			return statemachine.Truncated
		}
		damage := statemachine.LoadState(r.program, body)
		if damage == statemachine.Intact {
			metadata.digest.State = r.stateDigest()
		}
		return damage
	})
}

// adopt takes the metadata of a snapshot.
func (r *replicatedState) adopt(next *replicatedState) {
	for id, p := range next.addresses {
		r.reportAddress(^raft.Index(0), id, p)
	}
	r.clusterVersion, r.addresses, r.hasDigest, r.digest = next.clusterVersion, next.addresses, next.hasDigest, next.digest
}

// loadMetadata reads the part before the program's snapshot.
func (r *replicatedState) loadMetadata(from io.Reader) error {
	var counts [8]byte
	if r.hasDigest {
		var saved [divergence.StoredBytes]byte
		if _, err := io.ReadFull(from, saved[:]); err != nil {
			return err
		}
		r.digest = divergence.DecodeStored(saved[:])
	}
	if _, err := io.ReadFull(from, counts[:]); err != nil {
		return err
	}
	r.clusterVersion, r.addresses = binary.LittleEndian.Uint32(counts[:]), map[raft.ID]peers.Addresses{}
	for range binary.LittleEndian.Uint32(counts[4:]) {
		var one [8]byte
		if _, err := io.ReadFull(from, one[:]); err != nil {
			return err
		}
		peerBytes, clientBytes := int(binary.LittleEndian.Uint16(one[4:])), int(binary.LittleEndian.Uint16(one[6:]))
		text := make([]byte, peerBytes+clientBytes)
		if _, err := io.ReadFull(from, text); err != nil {
			return err
		}
		id := raft.ID(binary.LittleEndian.Uint32(one[:]))
		r.addresses[id] = peers.Addresses{Peer: string(text[:peerBytes]), Client: string(text[peerBytes:])}
	}
	return nil
}
