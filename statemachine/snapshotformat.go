package statemachine

import (
	"encoding/binary"

	"github.com/driftless-raft/driftless/internal/checksum"
)

// Every snapshot is framed alike, all numbers little endian:
//
//	4 bytes  the machine's name
//	4 bytes  the format's version
//	8 bytes  the length of the body
//	…        the body
//	4 bytes  CRC-32C of all before
const (
	headerBytes  = 16
	trailerBytes = 4

	// FrameBytes is what a frame takes beside its body.
	FrameBytes = headerBytes + trailerBytes
)

// Format is a machine's name in snapshots and the newest version of their body, which is the one that is
// written. All versions up to it are read: see [VersionOf].
type Format struct {
	Name    [4]byte
	Version uint32
}

// PutHeader writes the head of a frame, 16 bytes; the body follows.
func (f *Format) PutHeader(into []byte, body uint64) {
	copy(into[:4], f.Name[:])
	binary.LittleEndian.PutUint32(into[4:], f.Version)
	binary.LittleEndian.PutUint64(into[8:], body)
}

// Frame returns the place of a body of the given length within a buffer, or nil if
// frame and body don't fit. [Format.Seal] makes the frame around it.
func (*Format) Frame(into []byte, body int) []byte {
	if len(into) < FrameBytes+body {
		return nil
	}
	return into[headerBytes : headerBytes+body]
}

// Seal writes the frame around a body that was written to the place that Frame
// gave, and returns the length of the whole.
func (f *Format) Seal(into []byte, body int) int {
	f.PutHeader(into, uint64(body))
	end := headerBytes + body
	binary.LittleEndian.PutUint32(into[end:], Checksum(0, into[:end]))
	return end + trailerBytes
}

// Open checks the frame around a body and returns the body.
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

// VersionOf is the version in which a frame's body was written, 0 if there are too few bytes. Once the
// version of a machine's [Format] is above 1, its Load decides by it how the body is to be read.
func VersionOf(frame []byte) uint32 {
	if len(frame) < FrameBytes {
		return 0
	}
	return binary.LittleEndian.Uint32(frame[4:])
}

// Checksum is the CRC-32C of data that follows other data, whose checksum is given;
// zero if none does.
func Checksum(before uint32, data []byte) uint32 { return checksum.CRC32C(before, data) }
