package statemachine_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/iotest"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/statemachine"
)

func TestAStreamIsJudgedLikeTheSameBytesInMemory(t *testing.T) {
	whole := sealed("body")
	inputs := [][]byte{whole, append(slices.Clone(whole), 0)}
	for at := range whole {
		inputs = append(inputs, whole[:at])
		for _, value := range []byte{0, 1, 3, 0x80} {
			changed := slices.Clone(whole)
			changed[at] = value
			inputs = append(inputs, changed)
		}
	}
	for _, input := range inputs {
		_, want := format.Open(input)
		got := format.Read(bytes.NewReader(input), func(_ uint32, body io.Reader) statemachine.Damage {
			io.Copy(io.Discard, body)
			return statemachine.Intact
		})
		if got != want {
			t.Errorf("% x is %v, and in memory %v", input, got, want)
		}
	}
}

func TestABodyThatIsLongerThanItsLoaderExpectsIsRefused(t *testing.T) {
	frame := sealed("body")
	frame = frame[:len(frame)-4] // what is left of the body could pass for the checksum
	if got := format.Read(bytes.NewReader(frame), func(uint32, io.Reader) statemachine.Damage { return statemachine.Intact }); got != statemachine.Truncated {
		t.Errorf("got %v", got)
	}
}

// A flakyWriter fails one write.
type flakyWriter struct{ failsIn int }

func (w *flakyWriter) Write(p []byte) (int, error) {
	if w.failsIn--; w.failsIn == -1 {
		return 0, io.ErrClosedPipe
	}
	return len(p), nil
}

func TestAnyWriteThatFailsIsTheErrorOfItsFrame(t *testing.T) {
	for writes, want := range []int64{0, 16, 20} {
		written, err := format.Write(&flakyWriter{writes}, 4, func(to io.Writer) error {
			_, err := to.Write([]byte("body"))
			return err
		})
		if written != want || !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("write %d fails: %d bytes, %v", writes, written, err)
		}
	}
}

// A streaming machine panics if its state is saved or loaded in one piece.
type streaming struct {
	statemachine.Machine
	state bytes.Buffer
}

func (s *streaming) WriteTo(to io.Writer) (int64, error) { return s.state.WriteTo(to) }

func (s *streaming) LoadFrom(from io.Reader) statemachine.Damage {
	s.state.ReadFrom(from)
	return statemachine.Intact
}

func TestAMachineThatStreamsIsNeverHeldInMemoryTwice(t *testing.T) {
	var m streaming
	var saved bytes.Buffer
	damage := statemachine.LoadState(&m, bytes.NewBufferString("state"))
	if err := statemachine.WriteState(&m, &saved); damage != statemachine.Intact || err != nil || saved.String() != "state" {
		t.Errorf("loading: %v; saving: %q, %v", damage, &saved, err)
	}
}

// A shortReading machine reads the first byte of a snapshot.
type shortReading struct{ streaming }

func (*shortReading) LoadFrom(from io.Reader) statemachine.Damage {
	from.Read(make([]byte, 1))
	return statemachine.Intact
}

func TestALoaderMayLeaveOnlyAFinalNewlineUnread(t *testing.T) {
	for saved, want := range map[string]statemachine.Damage{
		"7": statemachine.Intact, "7\n": statemachine.Intact, "78": statemachine.Truncated, "7\n8": statemachine.Truncated,
	} {
		stream := bytes.NewBufferString(saved)
		if got := statemachine.LoadState(new(shortReading), stream); got != want || got == statemachine.Intact && stream.Len() > 0 {
			t.Errorf("%q: %v, with %d bytes unread; want %v", saved, got, stream.Len(), want)
		}
	}
}

func TestAStreamThatBreaksOffIsNotLoaded(t *testing.T) {
	if got := statemachine.LoadState(nil, iotest.ErrReader(io.ErrClosedPipe)); got != statemachine.Truncated {
		t.Errorf("got %v", got)
	}
}

// A freezing machine panics if its state is copied.
type freezing struct{ streaming }

func (f *freezing) SnapshotBytes() int         { return 0 }
func (f *freezing) Freeze() statemachine.State { return f }

func TestAMachineThatCanFreezeItsStateIsNotCopied(t *testing.T) {
	if m := new(freezing); statemachine.Freeze(m) != m {
		t.Error("the state is another one")
	}
}

func TestAFrameIsStreamedAsItIsSealedAndHasToEndCleanly(t *testing.T) {
	var frame bytes.Buffer
	written, err := format.Write(&frame, 4, func(to io.Writer) error {
		_, err := to.Write([]byte("body"))
		return err
	})
	if want := sealed("body"); !bytes.Equal(frame.Bytes(), want) || written != int64(len(want)) || err != nil {
		t.Errorf("%d bytes are written as % x, %v", written, &frame, err)
	}
	got := format.Read(io.MultiReader(&frame, iotest.ErrReader(io.ErrClosedPipe)), func(_ uint32, body io.Reader) statemachine.Damage {
		io.Copy(io.Discard, body)
		return statemachine.Intact
	})
	if got != statemachine.Truncated {
		t.Errorf("a stream that fails after the checksum: %v", got)
	}
}

func TestAMachineThatCannotFreezeIsSavedAsItWasAndOnlyWhole(t *testing.T) {
	var m register.Machine
	want, command := make([]byte, m.SnapshotBytes()), make([]byte, register.CommandBytes)
	m.Save(want)
	frozen := statemachine.Freeze(&m)
	m.Apply(1, command[:register.PutAdd(command, 0, 1)])
	got := make([]byte, frozen.SnapshotBytes())
	if frozen.Save(got[1:]) != 0 || frozen.Save(got) != len(want) || !bytes.Equal(got, want) {
		t.Errorf("saved is % x, want % x", got, want)
	}
}

func TestTheDamageThatALoaderFindsIsThatOfItsFrame(t *testing.T) {
	got := format.Read(bytes.NewReader(sealed("")), func(uint32, io.Reader) statemachine.Damage { return statemachine.WrongShape })
	if got != statemachine.WrongShape {
		t.Errorf("got %v", got)
	}
}

func TestALengthBeyondAnyStreamIsRefusedThoughItsChecksumIsRight(t *testing.T) {
	frame := make([]byte, 16)
	format.PutHeader(frame, 1<<63)
	frame = binary.LittleEndian.AppendUint32(frame, statemachine.Checksum(0, frame))
	if got := format.Read(bytes.NewReader(frame), func(uint32, io.Reader) statemachine.Damage { return statemachine.Intact }); got != statemachine.Truncated {
		t.Errorf("got %v", got)
	}
	if version := statemachine.VersionOf(frame[:len(frame)-1]); version != 0 {
		t.Errorf("less than a frame has the version %d", version)
	}
}

// A named machine freezes to itself, and says so. It counts how often it is asked for its size.
type named struct {
	register.Machine
	asked int
}

func (n *named) Freeze() statemachine.State   { return n }
func (n *named) Source() statemachine.Machine { return n }

func (n *named) SnapshotBytes() int {
	n.asked++
	return n.Machine.SnapshotBytes()
}

func TestAStateThatNamesItsMachineIsFrozenWithoutBeingMeasured(t *testing.T) {
	m := new(named)
	if state := statemachine.Freeze(m); state != statemachine.State(m) || m.asked != 0 {
		t.Errorf("got a %T after %d questions", state, m.asked)
	}
}

// A larger machine has more state than the named one that it embeds.
type larger struct{ named }

func (l *larger) SnapshotBytes() int { return l.named.SnapshotBytes() + 1 }

func TestAStateThatNamesAnEmbeddedMachineIsNotTakenForTheWhole(t *testing.T) {
	m := new(larger)
	if got := statemachine.Freeze(m).SnapshotBytes(); got != m.SnapshotBytes() {
		t.Errorf("the state has %d bytes of %d", got, m.SnapshotBytes())
	}
}

// unsaved is a state whose Save fails.
type unsaved struct{}

func (unsaved) SnapshotBytes() int { return 5 }
func (unsaved) Save([]byte) int    { return 0 }

func TestASnapshotOfAnotherLengthThanAnnouncedIsAnError(t *testing.T) {
	if statemachine.WriteState(unsaved{}, io.Discard) == nil {
		t.Error("WriteState succeeds")
	}
	if _, err := new(statemachine.Format).Write(io.Discard, 5, func(io.Writer) error { return nil }); err == nil {
		t.Error("Format.Write succeeds")
	}
}

func TestSurplusBytesNeverTakeThePlaceOfTheChecksum(t *testing.T) {
	var frame bytes.Buffer
	_, err := format.Write(&frame, 4, func(to io.Writer) error {
		to.Write([]byte("body"))
		to.Write([]byte("more"))
		return nil
	})
	if err == nil || !bytes.HasSuffix(frame.Bytes(), []byte("body")) {
		t.Errorf("written is %q, %v", &frame, err)
	}
}

func TestAFailedWriteIsTheErrorOfItsFrameThoughTheBodyDropsIt(t *testing.T) {
	_, err := format.Write(&flakyWriter{1}, 4, func(to io.Writer) error {
		to.Write([]byte("bo"))
		to.Write([]byte("dy"))
		return nil
	})
	if !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v", err)
	}
}

func TestOnlyAFinalNewlineOfABodyMayBeLeftUnread(t *testing.T) {
	format := statemachine.Format{Name: [4]byte{'t', 'e', 's', 't'}, Version: 1}
	for body, want := range map[string]statemachine.Damage{
		"7": statemachine.Intact, "7\n": statemachine.Intact, "78": statemachine.Truncated, "7\n8": statemachine.Truncated,
	} {
		frame := make([]byte, statemachine.FrameBytes+len(body))
		format.Seal(frame, copy(format.Frame(frame, len(body)), body))
		got := format.Read(bytes.NewReader(frame), func(_ uint32, from io.Reader) statemachine.Damage { return new(shortReading).LoadFrom(from) })
		if got != want {
			t.Errorf("%q: %v; want %v", body, got, want)
		}
	}
}
