package divergence

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// An IndexDigest is the digest that a server has after the entry at an index.
type IndexDigest struct {
	Index  raft.Index
	Digest Digest
	Recent Recent
	// StateIsNew is the sender's [Check.StateIsNew], and is not sent.
	StateIsNew bool
}

// ForPreviousRelease returns the digest as a server of 0.14.0 would have it.
func (c *IndexDigest) ForPreviousRelease() IndexDigest {
	d := IndexDigest{Index: c.Index, Digest: c.Digest}
	if c.StateIsNew {
		d.Digest.State = 0
	}
	return d
}

// A PeerDigest is an IndexDigest that a peer has sent.
type PeerDigest struct {
	From raft.Member
	IndexDigest
}

// Digests are sent in frames of at most FrameBytes bytes. Numbers are little endian:
//
//	0  'C', 1, and the length in three bytes, as frames of package wire have it
//	5  index
//	13 digests: of the commands, the responses and the state
//	37 the fields of [Recent], unless its Build is 0; never in a file, or before protocol 4
//	…  CRC-32C of all preceding bytes
const (
	frameHeadBytes = 5
	digestMagic    = 'C'
	recentOffset   = frameHeadBytes + 8 + digestBytes
	FrameBytes     = recentOffset + 40 + 4
)

// Encode returns the digest as a frame. It overwrites into from the start, and allocates if into is too small.
func (c *IndexDigest) Encode(into []byte) []byte {
	into = append(into[:0], digestMagic, 1, 0, 0, 0)
	into = binary.LittleEndian.AppendUint64(into, uint64(c.Index))
	into = binary.LittleEndian.AppendUint64(c.Digest.EncodeStored(into), c.Digest.State)
	if c.Recent.Build != 0 {
		into, _ = binary.Append(into, binary.LittleEndian, &c.Recent) // Its size is fixed.
	}
	into[2] = byte(len(into) + 4)
	return binary.LittleEndian.AppendUint32(into, statemachine.Checksum(0, into))
}

// DecodeFrame decodes the frame of a digest. It returns nil if the frame is of another kind, or damaged.
func DecodeFrame(frame []byte) *IndexDigest {
	end := len(frame) - 4
	if end != recentOffset && len(frame) != FrameBytes || frame[0] != digestMagic ||
		binary.LittleEndian.Uint32(frame[end:]) != statemachine.Checksum(0, frame[:end]) {
		return nil
	}
	index := raft.Index(binary.LittleEndian.Uint64(frame[frameHeadBytes:]))
	c := &IndexDigest{Index: index, Digest: DecodeStored(frame[frameHeadBytes+8:])}
	c.Digest.State = binary.LittleEndian.Uint64(frame[recentOffset-8:])
	_, _ = binary.Decode(frame[recentOffset:end], binary.LittleEndian, &c.Recent) // A short frame leaves it zero.
	return c
}
