package peers

import (
	"encoding/hex"
	"slices"
	"testing"
)

func TestTheFrameOfASampledCommandKeepsItsFormat(t *testing.T) {
	const want = "54012d0000" + "2c01000000000000" + "0700000000000000" + "01000000000000000000000000000002" + "0300000000000004"
	one := TracedEntry{Index: 300, Term: 7, Trace: [16]byte{1, 15: 2}, Parent: [8]byte{3, 7: 4}}
	frame := make([]byte, TracedFrameBytes)
	one.Encode(frame)
	got := DecodeTracedEntry(frame)
	if hex.EncodeToString(frame) != want || got == nil || *got != one {
		t.Errorf("%x is understood as %+v", frame, got)
	}
	for _, other := range [][]byte{append(slices.Clone(frame), 0), append([]byte{'X'}, frame[1:]...)} {
		if got := DecodeTracedEntry(other); got != nil {
			t.Errorf("%x is understood as %+v", other, got)
		}
	}
}
