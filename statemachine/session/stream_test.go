package session_test

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

func TestAStreamHoldsTheSameAsASnapshot(t *testing.T) {
	s := newSubject(t)
	for range capacity {
		s.add(s.open(t), 1)
	}
	want := make([]byte, s.SnapshotBytes())
	s.Save(want)
	var got bytes.Buffer
	if err := statemachine.WriteState(s.Freeze(), &got); err != nil || !bytes.Equal(got.Bytes(), want) {
		t.Fatalf("%v, streamed:\n%x\nsaved:\n%x", err, got.Bytes(), want)
	}
	if n := session.CapacityOf(want[:session.CapacityBytes]); n != capacity || session.CapacityOf(want[:session.CapacityBytes-1]) != 0 {
		t.Errorf("a capacity of %d", n)
	}
	other := newSubject(t)
	if damage := other.LoadStream(&got); damage != statemachine.Intact {
		t.Fatal(damage)
	}
	again := make([]byte, other.SnapshotBytes())
	if other.Save(again); !bytes.Equal(again, want) {
		t.Errorf("loaded:\n%x\nsaved:\n%x", again, want)
	}
	for at := range want {
		for name, damaged := range map[string][]byte{"cut": want[:at], "longer": append(bytes.Clone(want), 0), "changed": bytes.Clone(want)} {
			if name == "changed" {
				damaged[at] ^= 0x80
			}
			streamed, whole := newSubject(t).LoadStream(bytes.NewReader(damaged)), newSubject(t).Load(damaged)
			if streamed == statemachine.Intact || whole == statemachine.Intact {
				t.Fatalf("%s at byte %d: %v as a stream, %v as a whole", name, at, streamed, whole)
			}
		}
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

func TestAnyWriteThatFailsIsTheErrorOfTheStream(t *testing.T) {
	for writes := range 4 {
		if err := statemachine.WriteState(newSubject(t).Freeze(), &flakyWriter{writes}); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("write %d fails: got %v", writes, err)
		}
	}
}

// An unsaved machine fails to save its state.
type unsaved struct{ register.Machine }

func (*unsaved) Save([]byte) int { return 0 }

func TestATableIsNotSavedWithoutItsWrappedMachine(t *testing.T) {
	var m session.Machine
	m.Format(&session.Memory{Slots: make([]session.TableEntry, 1), Responses: make([]byte, 1)}, new(unsaved))
	if n := m.Save(make([]byte, m.SnapshotBytes())); n != 0 {
		t.Errorf("%d bytes are saved", n)
	}
}

func TestAStreamThatEndsInItsTableIsTruncatedWhateverThatSays(t *testing.T) {
	for _, length := range []int{12 + 8, 12 + 2*28 + 1} { // in a session, and in a response
		cut := resealed(twoSessions(t), func(body []byte) []byte { body[0] = 0; return body[:length] })
		if got := newSubject(t).LoadStream(bytes.NewReader(cut)); got != statemachine.Truncated {
			t.Errorf("%d bytes: got %v", length, got)
		}
	}
}

func TestAStreamWhoseLastSessionHasNoCommandIsLoaded(t *testing.T) {
	s := newSubject(t)
	s.open(t)
	saved := make([]byte, s.SnapshotBytes())
	if got := newSubject(t).LoadStream(bytes.NewReader(saved[:s.Save(saved)])); got != statemachine.Intact {
		t.Errorf("got %v", got)
	}
}
