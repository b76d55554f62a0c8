//go:build !flash

package main

import (
	"github.com/driftless-raft/driftless/embedded"
	"github.com/driftless-raft/driftless/embedded/internal/lockstep/packet"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/storage/memory"
	"github.com/driftless-raft/driftless/wire"
)

// The log is in RAM.
var (
	log   memory.Blocks
	store memory.Memory

	entrySlots         [logEntries]memory.EntrySlot
	entryBytes         [logBytes]byte
	configurationSlots [configurations]memory.ConfigurationSlot
	snapshots          [2][stateBytes]byte
)

type variable struct{}

// Store implements [embedded.Variable].
func (variable) Store() *memory.Blocks { return &log }

type logGlue = embedded.StoreIn[variable, *memory.Blocks]

// openLog makes an empty log.
func openLog() {
	store.Blocks, store.Entries, store.Bytes = logBlocks, entrySlots[:], entryBytes[:]
	store.Configurations = configurationSlots[:]
	store.Snapshots[0], store.Snapshots[1] = snapshots[0][:], snapshots[1][:]
	log.Format(&store)
}

// A log in RAM does not survive a power loss, so the host saves it before and
// restores it afterwards. Entries and snapshot chunks are encoded as Raft
// messages.

var (
	message raft.Message
	payload raft.Payload
	entries [raft.MaxBatch]raft.Entry
	kept    wire.Frame
	write   raft.Write
	begin   raft.Snapshot
)

// save sends the store's contents to the host.
func save() {
	log.Stored(&stored)
	effect(packet.Stored)
	writer.Number(uart{}, stored.Identity.Cluster)
	writer.Member(uart{}, stored.Identity.Self)
	writer.Number(uart{}, uint64(stored.HardState.Term))
	writer.Member(uart{}, stored.HardState.Vote)
	writer.Number(uart{}, uint64(stored.HardState.Commit))
	writer.Number(uart{}, uint64(stored.Base))
	writer.Number(uart{}, uint64(stored.BaseTerm))
	writer.Configuration(uart{}, &stored.Snapshot.Configuration)
	for first := stored.Base + 1; first <= stored.Last; {
		count := log.Entries(first, stored.Last, settings.MaxMessageBytes, entries[:])
		last := first + raft.Index(count) - 1
		message = raft.Message{Kind: raft.Append, Index: first - 1, Last: last, EntryTerm: entries[0].Term}
		payload = raft.Payload{Entries: entries[:count]}
		sendKept()
		first = last + 1
	}
	for offset := uint64(0); offset < stored.Snapshot.Size; {
		chunk := log.Chunk(offset, settings.ChunkBytes)
		message = raft.Message{Kind: raft.SnapshotChunk, Offset: offset, Bytes: uint32(len(chunk))}
		payload = raft.Payload{Snapshot: &stored.Snapshot, Chunk: chunk}
		sendKept()
		offset += uint64(len(chunk))
	}
}

func sendKept() {
	effect(packet.Kept)
	writer.Bytes(uart{}, frame[:wire.Encode(&message, &payload, frame[:])])
}

// restore writes the identity and hard state to the empty store, and sets the
// log's base by installing an empty snapshot.
func restore() {
	readIdentity()
	write = raft.Write{Kind: raft.WriteHardState}
	write.HardState.Term, write.HardState.Vote = raft.Term(events.Number()), events.Member()
	write.HardState.Commit = raft.Index(events.Number())
	submit()
	begin = raft.Snapshot{}
	base, term := raft.Index(events.Number()), raft.Term(events.Number())
	events.Configuration(&begin.Configuration)
	write = raft.Write{Kind: raft.WriteIdentity, Identity: identity, Snapshot: &begin}
	submit()
	if base == 0 {
		return
	}
	begin.Index, begin.Term = base, term
	write = raft.Write{Kind: raft.WriteChunk, Snapshot: &begin}
	submit()
	write = raft.Write{Kind: raft.WriteInstall, Snapshot: &begin}
	submit()
}

// keep restores a saved batch of entries or snapshot chunk.
func keep(part []byte) {
	if kept.Decode(part) != wire.Intact {
		panic("a part of a store must be as it was saved")
	}
	if kept.Message.Kind == raft.Append {
		write = raft.Write{Kind: raft.WriteEntries, Entries: kept.Payload.Entries}
		submit()
		return
	}
	s, offset, chunk := kept.Payload.Snapshot, kept.Message.Offset, kept.Payload.Chunk
	write = raft.Write{Kind: raft.WriteChunk, Snapshot: s, Offset: offset, Chunk: chunk}
	submit()
	if offset+uint64(len(chunk)) == s.Size {
		write = raft.Write{Kind: raft.WriteInstallKeepLog, Snapshot: s}
		submit()
	}
}

// submit writes with the next number.
func submit() {
	log.Stored(&stored)
	write.Number = stored.Written + 1
	log.Write(&write)
}
