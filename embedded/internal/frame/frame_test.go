package frame_test

import (
	"bytes"
	"testing"

	"github.com/driftless-raft/driftless/embedded/internal/frame"
)

func TestAFrameCarriesBytesToOneMemberOnly(t *testing.T) {
	var buffer [100]byte
	for _, body := range []string{"", "short", "long enough that nothing has to be added to the frame at all"} {
		n := frame.Put(buffer[:], 0x102, 3, []byte(body))
		carried := frame.Open(buffer[:n], 0x102)
		if n < 60 || !bytes.Equal(carried[:len(body)], []byte(body)) || len(bytes.Trim(carried[len(body):], "\x00")) > 0 {
			t.Errorf("%q is carried as %q in %d bytes", body, carried, n)
		}
		if other := frame.Open(buffer[:n], 2); len(other) != 0 {
			t.Errorf("member 2 takes %q, which is for another", other)
		}
	}
	if n := frame.Put(buffer[:], 1, 2, make([]byte, 87)); n != 0 {
		t.Errorf("a frame of %d bytes was written into 100", n)
	}
	buffer[12] = 8 // another protocol
	for _, foreign := range [][]byte{nil, buffer[:13], buffer[:]} {
		if got := frame.Open(foreign, 0x102); len(got) != 0 {
			t.Errorf("% x is taken for a frame of ours", foreign)
		}
	}
}
