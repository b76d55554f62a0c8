package divergence

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/statemachine"
)

func TestADigestFrameHasItsFormatAndNoOtherFrameIsTakenForOne(t *testing.T) {
	d := IndexDigest{Index: 1, Digest: Digest{Commands: 2, Responses: 3, State: 4}}
	body, _ := hex.DecodeString("4301290000" + "0100000000000000" + "0200000000000000" + "0300000000000000" + "0400000000000000")
	seal := func(body []byte) []byte {
		return binary.LittleEndian.AppendUint32(bytes.Clone(body), statemachine.Checksum(0, body))
	}
	frame := seal(body)
	if encoded, decoded := d.Encode([]byte("old")), DecodeFrame(frame); !bytes.Equal(encoded, frame) || decoded == nil || *decoded != d {
		t.Errorf("encoded as %x, decoded as %+v", encoded, decoded)
	}
	for _, other := range [][]byte{nil, frame[:len(body)], append(seal(body), 0), slices.Concat(body, []byte("sum?")), seal(slices.Concat([]byte("D"), body[1:]))} {
		if decoded := DecodeFrame(other); decoded != nil {
			t.Errorf("%x is decoded as %+v", other, decoded)
		}
	}
}

func TestTheRecentResponsesFollowTheDigestsInAFrame(t *testing.T) {
	d := IndexDigest{Index: 1, Recent: Recent{Build: 5, Since: 6, Responses: 7, HashedAt: 8, Hash: 9}}
	want, _ := hex.DecodeString("0500000000000000" + "0600000000000000" + "0700000000000000" + "0800000000000000" + "0900000000000000")
	frame := d.Encode(nil)
	if got := DecodeFrame(frame); got == nil || *got != d || int(frame[2]) != len(frame) || !bytes.HasPrefix(frame[37:], want) {
		t.Errorf("got the frame %x, decoded as %+v, want %x in it", frame, got, want)
	}
}

// FuzzIndexDigest decodes frames: a valid one is encoded as it was.
func FuzzIndexDigest(f *testing.F) {
	some := IndexDigest{Index: 1 << 40, Digest: Digest{Commands: 1, Responses: 2, State: 3}}
	f.Add(some.Encode(nil))
	some.Recent = Recent{Build: 4, Since: 5, Responses: 6}
	f.Add(some.Encode(nil))
	f.Add(some.Encode(nil)[:FrameBytes-1])
	f.Fuzz(func(t *testing.T, frame []byte) {
		if c := DecodeFrame(frame); c != nil && !bytes.Equal(c.Encode(nil)[frameHeadBytes:recentOffset], frame[frameHeadBytes:recentOffset]) {
			t.Errorf("%x is understood as %+v", frame, *c)
		}
	})
}
