package wire

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
)

// These are additional message kinds, with which boards detect that a member's log storage was replaced by an older
// copy. They are not for the Raft core, so [Frame.Decode] reports them as [OldCopyCheckFrame].
//
// Both kinds carry a generation, which is the version number of a member's log storage. It consists of a boot ID, which
// is drawn at random at each start, and a count that increases over time. The message's Round holds the boot ID, and
// its Stamp holds the count. Term and Commit hold that member's term and commit index.
const (
	// OldCopyCheck announces the sender's own generation, term and commit index. Its Offset repeats the count that the
	// receiver has reported as its record of the sender.
	OldCopyCheck = raft.FetchEntryReply + 1 + iota
	// OldCopyCheckReply carries the generation, term and commit index that the sender has recorded for the receiver.
	OldCopyCheckReply
)

const bootIDBytes = 8

// PutBootID appends the sender's boot ID (see [OldCopyCheck]) to the frame that [Encode] has written to into[:length],
// and returns the new length. The boot ID takes 8 bytes. If there is no room for them, or if bootID is 0, PutBootID
// appends nothing. Receivers that do not know boot IDs ignore the bytes as padding.
func PutBootID(into []byte, length int, bootID uint32) int {
	if bootID == 0 || length+bootIDBytes > len(into) {
		return length
	}
	binary.LittleEndian.PutUint32(into[length:], bootID)
	binary.LittleEndian.PutUint32(into[length+4:], bootID^checksumOf(into[:length]))
	return length + bootIDBytes
}

// BootID returns the boot ID that [PutBootID] has appended to a frame, or 0 if there is none. Call it only after
// [Frame.Decode] has returned [Intact] or [OldCopyCheckFrame] for the frame, because it may panic on other bytes.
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
