package statemachine

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/internal/checksum"
)

// These are the sizes of a frame, whose layout is described at [Format].
const (
	headerBytes  = 16
	trailerBytes = 4

	// FrameBytes is the number of bytes that the frame of a [Format] adds to the body of a snapshot.
	FrameBytes = headerBytes + trailerBytes
)

// A Format puts a frame around a snapshot, so that a state machine can reject bytes that are corrupt, that another kind
// of state machine has saved, or that are too new for it. The state machine's own bytes are called the body. Using a
// Format is optional. All numbers in the frame are little endian:
//
//	4 bytes  Name
//	4 bytes  Version
//	8 bytes  the length of the body, or UnknownLength
//	…        the body
//	4 bytes  the CRC-32C of all preceding bytes
//
// For a snapshot in a byte slice, save with [Format.Frame] and [Format.Seal], and load with [Format.Open]. These
// methods don't allocate. For a stream, use [Format.Write] and [Format.Read].
//
// The methods don't modify the Format, so they are safe for concurrent use.
type Format struct {
	// Name identifies the kind of state machine. A snapshot with another name is rejected as [WrongFormat].
	Name [4]byte
	// Version is the version of the body's encoding, and is written into new snapshots. Snapshots of this and all
	// earlier versions are accepted, and [VersionOf] tells them apart. A newer snapshot is rejected as
	// [UnknownVersion].
	Version uint32
}

// PutHeader writes the 16-byte header of a frame whose body has the given length. It panics if into is shorter than the
// header. [Format.Seal] and [Format.Write] write the header themselves.
func (f *Format) PutHeader(into []byte, body uint64) {
	copy(into[:4], f.Name[:])
	binary.LittleEndian.PutUint32(into[4:], f.Version)
	binary.LittleEndian.PutUint64(into[8:], body)
}

// Frame returns the part of into in which a body of the given length belongs, or nil if into is shorter than the body
// plus [FrameBytes]. It writes nothing. Fill the result with the body, and then call [Format.Seal].
func (*Format) Frame(into []byte, body int) []byte {
	if len(into) < FrameBytes+body {
		return nil
	}
	return into[headerBytes : headerBytes+body]
}

// Seal completes a snapshot by writing the header and the checksum around its body, and returns the snapshot's total
// length. Pass the same arguments as to [Format.Frame], which must not have returned nil.
func (f *Format) Seal(into []byte, body int) int {
	f.PutHeader(into, uint64(body))
	end := headerBytes + body
	binary.LittleEndian.PutUint32(into[end:], Checksum(0, into[:end]))
	return end + trailerBytes
}

// Open verifies the snapshot in from, and returns its body and [Intact]. The body shares its memory with from.
//
// For an invalid snapshot, Open returns nil and [Truncated], [WrongFormat], [UnknownVersion] or [WrongChecksum]. It
// also rejects a frame of [UnknownLength], as Truncated.
func (f *Format) Open(from []byte) ([]byte, Damage) {
	switch {
	case len(from) < FrameBytes:
		return nil, Truncated
	case [4]byte(from) != f.Name:
		return nil, WrongFormat
	case VersionOf(from) > f.Version:
		return nil, UnknownVersion
	case binary.LittleEndian.Uint64(from[8:]) != uint64(len(from)-FrameBytes):
		return nil, Truncated
	}
	end := len(from) - trailerBytes
	if Checksum(0, from[:end]) != binary.LittleEndian.Uint32(from[end:]) {
		return nil, WrongChecksum
	}
	return from[headerBytes:end], Intact
}

// VersionOf returns the [Format.Version] with which a snapshot was written, or 0 if frame is shorter than [FrameBytes].
// Pass the whole snapshot rather than its body. VersionOf does not verify the snapshot, so call [Format.Open] first. A
// state machine that has more than one format version uses the result to decide how to decode the body.
func VersionOf(frame []byte) uint32 {
	if len(frame) < FrameBytes {
		return 0
	}
	return binary.LittleEndian.Uint32(frame[4:])
}

// Checksum returns the CRC-32C that frames use. To compute a checksum piece by piece, pass the checksum of the
// preceding bytes as before. For the first piece, pass 0.
func Checksum(before uint32, data []byte) uint32 { return checksum.CRC32C(before, data) }
