package checksum_test

import (
	"bytes"
	"testing"

	"github.com/driftless-raft/driftless/internal/checksum"
)

func TestTheHashNeverChanges(t *testing.T) {
	for text, expected := range map[string]uint64{
		"": 0x1ff5c2923a788d2c, "a": 0xe6e58c361bb1363c, "driftless": 0x0c505ae3ea50d010, "sixteen bytes .. and some more": 0x0ddbd87b2399f04a,
	} {
		if hash := checksum.Digest([]byte(text)); hash != expected {
			t.Errorf("the hash of %q is %#x, and was %#x", text, hash, expected)
		}
	}
}

func TestEachBitAndTheLengthChangeTheHash(t *testing.T) {
	seen := map[uint64]bool{}
	for length := range 40 {
		data := bytes.Repeat([]byte{0}, length)
		for bit := -1; bit < 8*length; bit++ {
			if bit >= 0 {
				data[bit/8] ^= 1 << (bit % 8)
			}
			if hash := checksum.Digest(data); seen[hash] {
				t.Errorf("%x has the hash of other data", data)
			} else {
				seen[hash] = true
			}
			if bit >= 0 {
				data[bit/8] ^= 1 << (bit % 8)
			}
		}
	}
}

func BenchmarkOf(b *testing.B) {
	data := make([]byte, 100)
	for b.Loop() {
		checksum.Digest(data)
	}
}
