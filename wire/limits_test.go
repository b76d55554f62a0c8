package wire_test

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/wire"
)

func encoded(m *raft.Message, payload *raft.Payload) []byte {
	buffer := make([]byte, 1<<12)
	return buffer[:wire.Encode(m, payload, buffer)]
}

// framesAtTheLimits are the smallest frame, and those with the most entries, members and digits.
func framesAtTheLimits() [][]byte {
	batch, chunk, entries, snapshot := largestMessages(raft.MaxBatch, 3)
	chunk.Bytes, chunk.Term = 3, 1<<63
	return [][]byte{
		encoded(&raft.Message{Kind: raft.PreVote}, &raft.Payload{}),
		encoded(&raft.Message{Kind: raft.Append, Last: 2}, &raft.Payload{Entries: []raft.Entry{{Kind: raft.NoOp}, {Data: []byte("data")}}}),
		encoded(&batch, &entries),
		encoded(&chunk, &snapshot),
	}
}

// intactAgain reports whether a frame is accepted. It then has to be what its message is encoded as.
func intactAgain(t *testing.T, frame []byte) bool {
	t.Helper()
	var f wire.Frame
	if f.Decode(slices.Clip(frame)) != wire.Intact {
		return false
	}
	again := make([]byte, len(frame))
	if length := wire.Encode(&f.Message, &f.Payload, again); length != len(frame) || !bytes.Equal(again, frame) {
		t.Fatalf("% x is accepted, and encoded as % x", frame, again[:length])
	}
	return true
}

func TestFramesAtTheLimitsOfTheFormatArrive(t *testing.T) {
	for _, frame := range framesAtTheLimits() {
		if !intactAgain(t, frame) {
			t.Errorf("% x is refused", frame)
		}
	}
}

func TestAFrameWithARightChecksumIsRefusedUnlessItEncodesItsMessage(t *testing.T) {
	for _, frame := range framesAtTheLimits() {
		if intactAgain(t, sealed(append(slices.Clone(frame), 0))) {
			t.Errorf("% x is accepted with a byte more", frame)
		}
		for at := range frame {
			if intactAgain(t, sealed(frame[:at])) {
				t.Errorf("% x is accepted with only %d bytes", frame, at)
			}
			for _, value := range []byte{0, 1, 2, 3, 6, 0x7f, 0x80, 0xff} {
				changed := slices.Clone(frame)
				changed[at] = value
				intactAgain(t, sealed(changed))
			}
		}
	}
}

func TestANumberBeyondItsFieldIsRefused(t *testing.T) {
	for _, c := range []struct {
		m      raft.Message // has one number, of one byte
		number []byte
		want   wire.Damage
	}{
		{raft.Message{Bytes: 1}, binary.AppendUvarint(nil, math.MaxUint32), wire.Intact},
		{raft.Message{Bytes: 1}, binary.AppendUvarint(nil, math.MaxUint32+1), wire.Malformed},
		{raft.Message{Term: 1}, binary.AppendUvarint(nil, math.MaxUint64), wire.Intact},
		{raft.Message{Term: 1}, append(bytes.Repeat([]byte{0xff}, 9), 2), wire.Malformed},
		{raft.Message{Term: 1}, append(bytes.Repeat([]byte{0xff}, 10), 1), wire.Malformed},
	} {
		c.m.Kind = raft.Vote
		frame := slices.Replace(encoded(&c.m, &raft.Payload{}), 32, 33, c.number...)
		if got := new(wire.Frame).Decode(sealed(frame)); got != c.want {
			t.Errorf("% x: %v, want %v", c.number, got, c.want)
		}
	}
}

func TestAHeaderThatClaimsLessThanItselfIsRefused(t *testing.T) {
	frame := framesAtTheLimits()[0]
	for length := range byte(len(frame)) {
		frame[2] = length
		if got := new(wire.Frame).Decode(frame); got != wire.Malformed {
			t.Errorf("a length of %d: %v", length, got)
		}
	}
	frame[1] = 0
	if got := new(wire.Frame).Decode(frame); got != wire.UnknownVersion {
		t.Errorf("version 0: %v", got)
	}
}

func TestAFrameThatIsUsedAgainKeepsNothingOfTheMessageBefore(t *testing.T) {
	frames := framesAtTheLimits()
	for _, before := range frames {
		var f wire.Frame
		if f.Decode(before); f.Decode(frames[0]) != wire.Intact || f.Payload.Entries != nil || f.Payload.Snapshot != nil || f.Payload.Chunk != nil {
			t.Errorf("a pre-vote comes with %+v", f.Payload)
		}
	}
}

func TestABootIDFollowsAFrameIfThereIsRoomAndPaddingIsNone(t *testing.T) {
	frame := framesAtTheLimits()[1]
	for room := range 10 {
		for _, id := range []uint32{0, 77} {
			buffer := slices.Clip(append(slices.Clone(frame), bytes.Repeat([]byte{0xaa}, room)...))
			length, want := len(frame), uint32(0)
			if room >= 8 && id != 0 {
				length, want = length+8, id
			}
			if got := wire.PutBootID(buffer, len(frame), id); got != length || wire.BootID(buffer) != want {
				t.Errorf("ID %d in %d bytes: the length is %d, and the ID %d", id, room, got, wire.BootID(buffer))
			}
		}
	}
}

func TestASerialLineCarriesFramesOfEveryLengthAndDropsIncompleteOnes(t *testing.T) {
	line := wire.SerialDecoder{Buffer: make([]byte, 520)}
	take := func(sent []byte) (got []byte) {
		for _, b := range sent {
			got = line.Take(b)
		}
		return got
	}
	for length := 1; length < len(line.Buffer); length++ {
		solid := bytes.Repeat([]byte{7}, length)
		for _, frame := range [][]byte{solid, append(slices.Clone(solid), 0)} {
			sent := make([]byte, wire.SerialBytes(len(frame)))
			sent = sent[:wire.EncodeSerial(frame, sent)]
			if got := take(sent); !bytes.Equal(got, frame) {
				t.Fatalf("%x arrives as %x", frame, got)
			}
			if got := take([]byte{0}); got != nil {
				t.Fatalf("a second zero brings %x", got)
			}
		}
	}
	if got := take([]byte{5, 1, 2, 0}); got != nil {
		t.Errorf("a frame that has lost bytes arrives as %x", got)
	}
}

func TestFitAllowsBothKindsOfMessagesOrNeither(t *testing.T) {
	for frame := range uint32(1500) {
		if limit, chunk := wire.Fit(frame); (limit == 0) != (chunk == 0) || limit > frame || chunk > frame {
			t.Errorf("frames of %d bytes hold messages of %d and chunks of %d", frame, limit, chunk)
		}
	}
	if limit, chunk := wire.Fit(math.MaxUint32); limit >= 1<<24 || chunk >= 1<<24 {
		t.Errorf("messages of %d bytes and chunks of %d exceed the length in a header", limit, chunk)
	}
}

func TestOnlyACommandHasDataAndOnlyTheLastEntryIsAConfiguration(t *testing.T) {
	m, change := &raft.Message{Kind: raft.Append, Last: 2}, raft.Entry{Kind: raft.ConfigurationChange, Configuration: &withGap}
	sized := encoded(m, &raft.Payload{Entries: []raft.Entry{{Kind: raft.NoOp}, {}}})
	sized[33] += 4 // the length of the no-op
	for _, frame := range [][]byte{sealed(sized), encoded(m, &raft.Payload{Entries: []raft.Entry{change, change}})} {
		if got := new(wire.Frame).Decode(frame); got != wire.Malformed {
			t.Errorf("% x: %v", frame, got)
		}
	}
}

// Cheshire and Baker: no empty block follows a full one at the end.
func TestAFrameOfOneFullBlockTakesTwoBytesMoreOnASerialLine(t *testing.T) {
	if length := wire.EncodeSerial(bytes.Repeat([]byte{7}, 254), make([]byte, 300)); length != 256 {
		t.Errorf("it takes %d bytes", length)
	}
}

func TestAMessageBeyondTheLargestFrameIsNotWrittenIntoAnyBuffer(t *testing.T) {
	buffer := make([]byte, 1<<24+100)
	payload := raft.Payload{Entries: []raft.Entry{{Data: buffer[:1<<24]}}}
	if n := wire.Encode(&raft.Message{Kind: raft.Append, Last: 1}, &payload, buffer); n != 0 {
		t.Errorf("%d bytes are written", n)
	}
}

func TestFitAllowsAByteMoreForEachEntryFromHalfAMebibyteOn(t *testing.T) {
	below, _ := wire.Fit(1<<19 - 1)
	if at, _ := wire.Fit(1 << 19); at != below+1-raft.MaxBatch {
		t.Errorf("the limit goes from %d to %d", below, at)
	}
}

func TestBothKindsOfAnOldCopyCheckAreToldFromDamage(t *testing.T) {
	for kind, want := range map[raft.MessageKind]wire.Damage{
		wire.OldCopyCheck: wire.OldCopyCheckFrame, wire.OldCopyCheckReply: wire.OldCopyCheckFrame, wire.OldCopyCheckReply + 1: wire.Malformed,
	} {
		if got := new(wire.Frame).Decode(encoded(&raft.Message{Kind: kind}, &raft.Payload{})); got != want {
			t.Errorf("kind %d: %v", kind, got)
		}
	}
}

func TestAnOccupiedSlotWithoutAMemberIsRefused(t *testing.T) {
	c := raft.Configuration{Members: [raft.MaxMembers]raft.Member{{ID: 1}}}
	frame := encoded(&raft.Message{Kind: raft.Append, Last: 1}, &raft.Payload{Entries: []raft.Entry{{Kind: raft.ConfigurationChange, Configuration: &c}}})
	frame[len(frame)-4-8] = 0
	if got := new(wire.Frame).Decode(sealed(frame)); got != wire.Malformed {
		t.Errorf("got %v", got)
	}
}

func TestAnAppendWithoutEntriesArrivesWithTheZeroPayload(t *testing.T) {
	var f wire.Frame
	damage := f.Decode(encoded(&raft.Message{Kind: raft.Append, Index: 7, Last: 7}, &raft.Payload{}))
	if damage != wire.Intact || f.Payload.Entries != nil {
		t.Errorf("got %#v, %v", f.Payload, damage)
	}
}

func TestAZeroThatIsSentThoughItCouldBeOmittedIsRefused(t *testing.T) {
	frame := encoded(&raft.Message{Kind: raft.Heartbeat, Term: 1}, &raft.Payload{})
	frame[32] = 0
	if got := new(wire.Frame).Decode(sealed(frame)); got != wire.Malformed {
		t.Errorf("got %v", got)
	}
}
