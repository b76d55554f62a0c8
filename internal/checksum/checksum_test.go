package checksum_test

import (
	"hash/crc32"
	"testing"

	"pgregory.net/rapid"

	"github.com/driftless-raft/driftless/internal/checksum"
)

func TestTheChecksumIsCRC32CHoweverTheDataIsCut(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		data := rapid.SliceOf(rapid.Byte()).Draw(t, "data")
		cut := rapid.IntRange(0, len(data)).Draw(t, "cut")
		got := checksum.CRC32C(checksum.CRC32C(0, data[:cut]), data[cut:])
		if want := crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)); got != want {
			t.Errorf("got %08x, want %08x", got, want)
		}
	})
}

func TestOneWrongBitIsFoundAndMoreAreNotTakenForOne(t *testing.T) {
	data := []byte("as long as a small record is, more or less")
	size := uint32(len(data))
	should := checksum.CRC32C(0, data)
	flip := func(bit uint32) { data[bit/8] ^= 1 << (bit % 8) }
	for wrong := range 8 * size {
		flip(wrong)
		if bit, found := checksum.FindFlippedBit(size, checksum.CRC32C(0, data), should); !found || bit != wrong {
			t.Fatalf("bit %d was flipped: got %d and %v", wrong, bit, found)
		}
		for second := range wrong {
			flip(second)
			if bit, found := checksum.FindFlippedBit(size, checksum.CRC32C(0, data), should); found {
				t.Fatalf("bits %d and %d were flipped: got %d", second, wrong, bit)
			}
			flip(second)
		}
		flip(wrong)
	}
	for wrong := range 32 {
		if bit, found := checksum.FindFlippedBit(size, should, should^1<<wrong); !found || bit != 8*size {
			t.Errorf("bit %d of the checksum was flipped: got %d and %v", wrong, bit, found)
		}
	}
}
