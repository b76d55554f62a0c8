package wire

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
)

// Messages that detect a store which was rolled back to an older state: see package internal/rollback. Programs up to
// 0.6.0 ignore them as [Malformed]. Round and Stamp hold the boot ID and the count of a generation, and Commit an index.
const (
	// RollbackCheck carries the generation of the sender's store, its Term, and its commit index. Offset is the count that the
	// receiver has reported to remember.
	RollbackCheck = raft.FetchEntryReply + 1 + iota
	// RollbackCheckReply carries what the sender remembers of the receiver's store.
	RollbackCheckReply
)

const bootIDBytes = 8

// PutBootID appends the boot ID of the sender's store to a frame if there is room, and returns the new length. Older receivers
// ignore it as padding.
func PutBootID(into []byte, length int, run uint32) int {
	if run == 0 || length+bootIDBytes > len(into) {
		return length
	}
	binary.LittleEndian.PutUint32(into[length:], run)
	binary.LittleEndian.PutUint32(into[length+4:], run^sumOf(into[:length]))
	return length + bootIDBytes
}

// BootID returns the boot ID that [PutBootID] has appended to an intact frame, or 0 if there is none.
func BootID(frame []byte) uint32 {
	length := lengthOf(frame)
	if length+bootIDBytes > len(frame) {
		return 0
	}
	run := binary.LittleEndian.Uint32(frame[length:])
	if run^sumOf(frame[:length]) != binary.LittleEndian.Uint32(frame[length+4:]) {
		return 0 // other padding
	}
	return run
}

// lengthOf returns the length in a frame's header.
func lengthOf(frame []byte) int { return int(binary.LittleEndian.Uint32(frame[2:]) & frameMax) }

// sumOf is the checksum at the end of a frame.
func sumOf(frame []byte) uint32 { return binary.LittleEndian.Uint32(frame[len(frame)-checksumBytes:]) }
