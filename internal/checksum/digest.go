package checksum

import (
	"encoding/binary"
	"math/bits"
)

// This file has a fast 64-bit hash with a fixed definition: digests are stored and sent to other
// servers. It recognizes accidents, not forgeries. hash/maphash differs in each process, and hash/crc64 takes ten
// times as long for short data.

// Digest is the hash of data.
func Digest(data []byte) uint64 {
	hash := uint64(len(data)) * 0x9e3779b97f4a7c15
	for ; len(data) >= 16; data = data[16:] {
		hash = Mix(hash^binary.LittleEndian.Uint64(data), binary.LittleEndian.Uint64(data[8:]))
	}
	if len(data) >= 8 {
		hash = Mix(hash, binary.LittleEndian.Uint64(data))
		data = data[8:]
	}
	rest := uint64(0)
	for i, b := range data {
		rest |= uint64(b) << (8 * i)
	}
	return Mix(hash, rest)
}

// Mix is a number that depends on every bit of two others, and on their order.
func Mix(a, b uint64) uint64 {
	high, low := bits.Mul64(a^0xa0761d6478bd642f, b^0xe7037ed1a0b428db) // the constants of wyhash
	return high ^ low ^ a
}
