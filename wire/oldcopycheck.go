package wire

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
)

// Messages that detect a store which was replaced by an older copy: see package internal/oldcopy. Programs up to
// 0.6.0 ignore them as [Malformed]. Round and Stamp hold the boot ID and the count of a generation, and Commit an index.
const (
	// OldCopyCheck carries the generation of the sender's store, its Term, and its commit index. Offset is the count that the
	// receiver has reported to remember.
	OldCopyCheck = raft.FetchEntryReply + 1 + iota
	// OldCopyCheckReply carries what the sender remembers of the receiver's store.
	OldCopyCheckReply
)

const bootIDBytes = 8

// PutBootID appends the boot ID of the sender's store to a frame if there is room, and returns the new length. Older receivers
// ignore it as padding.
func PutBootID(into []byte, length int, bootID uint32) int {
	if bootID == 0 || length+bootIDBytes > len(into) {
		return length
	}
	binary.LittleEndian.PutUint32(into[length:], bootID)
	binary.LittleEndian.PutUint32(into[length+4:], bootID^checksumOf(into[:length]))
	return length + bootIDBytes
}

// BootID returns the boot ID that [PutBootID] has appended to an intact frame, or 0 if there is none.
func BootID(frame []byte) uint32 {
	length := lengthOf(frame)
	if length+bootIDBytes > len(frame) {
		return 0
	}
	bootID := binary.LittleEndian.Uint32(frame[length:])
	if bootID^checksumOf(frame[:length]) != binary.LittleEndian.Uint32(frame[length+4:]) {
		return 0 // other padding
	}
	return bootID
}

// lengthOf returns the length in a frame's header.
func lengthOf(frame []byte) int { return int(binary.LittleEndian.Uint32(frame[2:]) & frameMax) }

// checksumOf is the checksum at the end of a frame.
func checksumOf(frame []byte) uint32 {
	return binary.LittleEndian.Uint32(frame[len(frame)-checksumBytes:])
}
