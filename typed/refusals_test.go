package typed

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/statemachine"
)

// A cell is a state that is only saved and loaded.
type cell[T any] struct {
	Value T `json:",omitempty"`
}

func (*cell[T]) Apply(int) (int, error) { return 0, nil }
func (*cell[T]) Query(int) (int, error) { return 0, nil }

// A looseNumber is decoded as a float64, whatever it was.
type looseNumber struct{ value any }

func (n *looseNumber) MarshalJSON() ([]byte, error)    { return json.Marshal(n.value) }
func (n *looseNumber) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, &n.value) }

// A foldedWord is decoded in lower case, and takes that for the same word.
type foldedWord struct{ text []byte }

func (w *foldedWord) Equal(other *foldedWord) bool { return bytes.EqualFold(w.text, other.text) }
func (w *foldedWord) MarshalText() ([]byte, error) { return w.text, nil }

func (w *foldedWord) UnmarshalText(text []byte) error {
	w.text = bytes.ToLower(text)
	return nil
}

func writeSnapshotOf(m *Machine) error {
	frozen, _ := m.Freeze().(*snapshot)
	_, err := frozen.WriteTo(io.Discard)
	return err
}

func TestAStateThatItsOwnMethodsWouldChangeIsNotSaved(t *testing.T) {
	for want, m := range map[string]*Machine{
		"can't be saved":       New(&cell[looseNumber]{looseNumber{1}}),
		"saved as other bytes": New(&cell[foldedWord]{foldedWord{[]byte("Word")}}),
	} {
		if err := writeSnapshotOf(m); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// A fickleNumber is decoded only as often as fickleDecodings allows.
type fickleNumber struct{ Value int }

var fickleDecodings int

func (*fickleNumber) MarshalJSON() ([]byte, error) { return []byte("0"), nil }

func (*fickleNumber) UnmarshalJSON([]byte) error {
	if fickleDecodings--; fickleDecodings < 0 {
		return io.ErrUnexpectedEOF
	}
	return nil
}

func TestALoadFailsIfTheStateCanBeDecodedOnlyOnTrial(t *testing.T) {
	fickleDecodings = 100
	m := New(new(cell[fickleNumber]))
	saved := make([]byte, m.SnapshotBytes())
	saved = saved[:m.Save(saved)]
	fickleDecodings = 1
	if got := m.Load(saved); got != statemachine.WrongFormat {
		t.Errorf("got %v, want %v", got, statemachine.WrongFormat)
	}
}

func TestAnEmptyListOrMapThatWouldBecomeNilIsNotEncoded(t *testing.T) {
	for _, value := range []any{&cell[[]int]{[]int{}}, &cell[map[int]int]{map[int]int{}}} {
		if got, err := encode(value); err == nil {
			t.Errorf("%T: got %s, want an error", value, got)
		}
	}
}

func TestASnapshotThatIsTooShortForItsCountIsDamaged(t *testing.T) {
	frame := make([]byte, statemachine.FrameBytes+countBytes-1)
	format.Seal(frame, len(format.Frame(frame, countBytes-1)))
	if got := New(new(cell[int])).Load(frame); got != statemachine.Truncated {
		t.Errorf("got %v, want %v", got, statemachine.Truncated)
	}
}

func TestAStateThatCouldNotBeRestoredIsRefusedAtOnce(t *testing.T) {
	for want, state := range map[string]State[int, int, int, int]{
		"must be a pointer to a value": (*cell[int])(nil),
		"precision":                    new(cell[struct{ *big.Float }]),
	} {
		t.Run(want, func(t *testing.T) {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("got %q, want a panic with %q", got, want)
				}
			}()
			New(state)
		})
	}
}

func TestAResultOfAnotherTypeIsAnErrorThatSaysItWasCarriedOut(t *testing.T) {
	const want = "was carried out, but its result is no int"
	if got, err := Decode[int]([]byte(`{"result":"a"}`)); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %d and %v, want %q", got, err, want)
	}
}

func TestARejectionThatIsNotUTF8KeepsItsBytes(t *testing.T) {
	const want = RejectionError(`"a\xff"`)
	if _, got := Decode[int](failure(RejectionError("a\xff"))); !errors.Is(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAPointerToAQuotedStringMayBeNullButNotHalfASurrogatePair(t *testing.T) {
	for text, want := range map[string]bool{`{"Name":null}`: true, `{"Name":"\"\\ud800\""}`: false} {
		var command struct {
			Name *string `json:",string"`
		}
		if err := decodeRequest([]byte(text), &command); (err == nil) != want {
			t.Errorf("%s: got %v, want accepted = %t", text, err, want)
		}
	}
}
