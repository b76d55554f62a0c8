package server

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/machines"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/divergence"
	"github.com/driftless-raft/driftless/server/internal/peers"
	"github.com/driftless-raft/driftless/statemachine"
)

// The body of a snapshot, numbers little endian:
//
//	8 + 8    the digests of commands and responses, since version 2
//	4 bytes  the version of the machine, since version 3
//	4 bytes  cluster version
//	4 bytes  number of members with addresses
//	         for each, by rising id:
//	4 bytes    id
//	2 + 2      the lengths of its addresses
//	…          both addresses
//	4 bytes  the length of a service's sessions, and then those, since version 3. Before, the next part includes them
//	…        the program's snapshot, whose length may be unknown since version 3
//
// The version that is written is one that all programs of the cluster version can read. The first snapshot of a
// restored cluster is a backup instead: see restore.go.
var (
	stateFormat              = statemachine.Format{Name: [4]byte{'r', 'o', 's', 't'}, Version: 3}
	stateFormatWithDigest    = statemachine.Format{Name: stateFormat.Name, Version: 2}
	stateFormatWithoutDigest = statemachine.Format{Name: stateFormat.Name, Version: 1}
)

// freeze returns the present state as a snapshot.
func (r *replicatedState) freeze() machines.Frozen {
	format := r.format()
	head := r.appendMetadata(nil, format.Version)
	r.standIn.release()
	defer r.standIn.acquire()
	if format != &stateFormat {
		return machines.FreezeMeasured(r.program).Framed(format, head)
	}
	sessions := r.host.AppendSessions(nil)
	head = append(binary.LittleEndian.AppendUint32(head, uint32(len(sessions))), sessions...)
	return machines.Freeze(r.host.Inner()).Framed(format, head)
}

func (r *replicatedState) format() *statemachine.Format {
	switch {
	case !r.hasDigest:
		return &stateFormatWithoutDigest
	case r.clusterVersion < streamClusterVersion:
		return &stateFormatWithDigest
	}
	return &stateFormat
}

// appendMetadata appends the part of a snapshot before the sessions.
func (r *replicatedState) appendMetadata(head []byte, version uint32) []byte {
	if version >= stateFormatWithDigest.Version {
		head = r.digest.EncodeStored(head)
	}
	if version >= stateFormat.Version {
		head = binary.LittleEndian.AppendUint32(head, r.machineVersion)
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
	return head
}

// load replaces the state by a snapshot's. If it returns damage the state must not be used any more.
func (r *replicatedState) load(from io.Reader) statemachine.Damage {
	metadata := replicatedState{applied: r.applied}
	damage := r.read(from, &metadata)
	if damage == statemachine.Intact {
		r.adopt(&metadata)
	}
	return damage
}

// read is the part of load that takes long. It changes only the program's state. The metadata have the snapshot's index.
func (r *replicatedState) read(from io.Reader, metadata *replicatedState) (damage statemachine.Damage) {
	buffered := bufio.NewReader(from)
	if start, _ := buffered.Peek(backupfile.NameBytes); backupfile.IsOfStore(start) || backupfile.IsOfProgram(start) {
		damage = r.readBackup(buffered, backupfile.IsOfStore(start), metadata)
	} else {
		damage = stateFormat.Read(buffered, func(version uint32, body io.Reader) statemachine.Damage {
			return r.readBody(version, body, metadata)
		})
	}
	if damage == statemachine.Intact {
		metadata.digest.State = r.stateDigest()
	}
	return damage
}

func (r *replicatedState) readBody(version uint32, body io.Reader, metadata *replicatedState) statemachine.Damage {
	if err := metadata.loadMetadata(body, version); err != nil {
		return statemachine.Truncated
	}
	if version < stateFormat.Version {
		return statemachine.LoadState(r.program, body)
	}
	if metadata.refusal = r.checkVersion(metadata.machineVersion); metadata.refusal != nil {
		return statemachine.UnknownVersion
	}
	sessions, err := readCounted(body)
	if err != nil {
		return statemachine.Truncated
	}
	damage := r.host.LoadSessions(sessions)
	if damage == statemachine.Intact {
		damage, metadata.refusal = r.host.LoadInner(body, 0)
	}
	return damage
}

// checkVersion refuses the state of a newer machine. An older one might drop what it does not know, and store the rest.
func (r *replicatedState) checkVersion(version uint32) error {
	if r.versionMax == 0 || version <= r.versionMax {
		return nil
	}
	return fmt.Errorf("the cluster requires version %d of the state machine, and this program has version %d: "+
		"install a newer one", version, r.versionMax)
}

// readCounted reads a length of 4 bytes, and as many bytes. A damaged length takes no memory.
func readCounted(from io.Reader) ([]byte, error) {
	var length uint32
	if err := binary.Read(from, binary.LittleEndian, &length); err != nil {
		return nil, err
	}
	read, err := io.ReadAll(io.LimitReader(from, int64(length)))
	if err == nil && len(read) != int(length) {
		err = io.ErrUnexpectedEOF
	}
	return read, err
}

// adopt takes the metadata of a snapshot.
func (r *replicatedState) adopt(next *replicatedState) {
	for id, p := range next.addresses {
		r.reportAddress(^raft.Index(0), id, p)
	}
	r.clusterVersion, r.addresses, r.hasDigest, r.digest = next.clusterVersion, next.addresses, next.hasDigest, next.digest
	r.machineVersion, r.replayed = next.machineVersion, next.replayed
}

// loadMetadata reads what appendMetadata has written.
func (r *replicatedState) loadMetadata(from io.Reader, version uint32) error {
	var counts [8]byte
	if r.hasDigest = version >= stateFormatWithDigest.Version; r.hasDigest {
		var saved [divergence.StoredBytes]byte
		if _, err := io.ReadFull(from, saved[:]); err != nil {
			return err
		}
		r.digest = divergence.DecodeStored(saved[:])
	}
	if r.machineVersion = 1; version >= stateFormat.Version {
		if err := binary.Read(from, binary.LittleEndian, &r.machineVersion); err != nil {
			return err
		}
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
