// Package checksum has CRC-32C, also for programs without a heap, and a 64-bit digest.
package checksum

const polynomial = 0x82f63b78 // Castagnoli's, reflected

// table holds the checksum of every half byte: 64 bytes, where a table of bytes would
// take 1 KiB of a board's RAM. The one in hash/crc32 is made at run time, on a heap.
var table = [16]uint32{
	0x00000000, 0x105ec76f, 0x20bd8ede, 0x30e349b1, 0x417b1dbc, 0x5125dad3, 0x61c69362, 0x7198540d,
	0x82f63b78, 0x92a8fc17, 0xa24bb5a6, 0xb21572c9, 0xc38d26c4, 0xd3d3e1ab, 0xe330a81a, 0xf36e6f75,
}

// byTable is [CRC32C] without a heap, and without instructions that only some processors
// have.
func byTable(before uint32, data []byte) uint32 {
	crc := ^before
	for _, b := range data {
		crc ^= uint32(b)
		crc = table[crc&15] ^ crc>>4
		crc = table[crc&15] ^ crc>>4
	}
	return ^crc
}

// FindFlippedBit locates a single flipped bit in size bytes of data, from the actual and
// the expected checksum. It returns the bit's position, counted from the
// lowest bit of the first byte, or 8·size if the data is right and at most the
// checksum is affected. It returns false if more bits are wrong. In up to 655
// bytes, two to four flipped bits are never mistaken for one (Koopman, 32-Bit
// Cyclic Redundancy Codes for Internet Applications).
func FindFlippedBit(size, actual, expected uint32) (bit uint32, found bool) {
	difference := actual ^ expected
	if difference&(difference-1) == 0 {
		return 8 * size, true
	}
	// What a wrong bit does to the checksum depends only on how many bits follow it.
	effect := uint32(1)
	for bit = 8 * size; bit > 0; {
		bit--
		effect = effect>>1 ^ polynomial&-(effect&1)
		if effect == difference {
			return bit, true
		}
	}
	return 0, false
}
