package typed

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A State is a pointer to the replicated data, with its two methods. Their results must depend on the state and the
// argument alone: not on a clock, on randomness, or on the order of a map. They are never called concurrently.
//
// A snapshot restores what package encoding/json restores: two pointers to one value become two copies, an embedded
// pointer whose fields are all left out becomes nil, and strings must be UTF-8.
type State[Command, Response, Question, Answer any] interface {
	// Apply carries out a command. An error reaches the client as a [RejectionError], and undoes nothing.
	Apply(command Command) (Response, error)
	// Query answers a question, and changes nothing.
	Query(question Question) (Answer, error)
}

// A Machine is a [statemachine.Machine] around a [State].
type Machine struct {
	state        any
	apply, query func([]byte) []byte
}

// New returns a machine that starts with the given state, which must be the same on all servers.
//
// It panics if the state is no pointer, or if one of the five types has a part that JSON would not restore, such as an
// unexported field or an interface. Otherwise that part would be lost, perhaps only with the first snapshot. It finds
// the common mistakes only.
func New[Command, Response, Question, Answer any](state State[Command, Response, Question, Answer]) *Machine {
	if value := reflect.ValueOf(state); value.Kind() != reflect.Pointer || value.IsNil() {
		panic(fmt.Sprintf("typed: the state is %#v, and must be a pointer to a value", state))
	}
	for _, t := range []reflect.Type{
		reflect.TypeOf(state).Elem(), reflect.TypeFor[Command](), reflect.TypeFor[Response](), reflect.TypeFor[Question](), reflect.TypeFor[Answer](),
	} {
		if err := (typeCheck{}).check(part{t, true}, t.String()); err != nil {
			panic("typed: " + err.Error())
		}
	}
	return &Machine{state, handler(state.Apply), handler(state.Query)}
}

// handler returns a function that calls a method of the state with JSON. It answers {"result":…} or {"error":"…"}.
func handler[In, Out any](method func(In) (Out, error)) func([]byte) []byte {
	return func(request []byte) []byte {
		var in In
		if err := decodeStrictly(request, &in); err != nil {
			return failure(fmt.Errorf("not the JSON of a %T: %w", in, err))
		}
		out, err := method(in)
		if err != nil {
			return failure(err)
		}
		encoded, err := json.Marshal(map[string]*Out{"result": &out}) // a pointer, for methods that need one
		if err != nil {
			return failure(fmt.Errorf("it was carried out, but its result can't be encoded: %w", err))
		}
		return encoded
	}
}

func failure(err error) []byte {
	encoded, _ := json.Marshal(map[string]string{"error": err.Error()}) // text can always be encoded
	return encoded
}

// decodeStrictly refuses fields that the type lacks: to drop them would change a command, or lose a part of a snapshot.
func decodeStrictly(text []byte, into any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return err
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return errors.New("more text follows the value")
	}
	return nil
}

// State returns the pointer that was given to [New].
func (m *Machine) State() any { return m.state }

// Apply implements [statemachine.Machine].
func (m *Machine) Apply(_ raft.Index, command []byte) []byte { return m.apply(command) }

// Query implements [statemachine.Machine].
func (m *Machine) Query(question []byte) []byte { return m.query(question) }

var format = statemachine.Format{Name: [4]byte{'j', 's', 'o', 'n'}, Version: 1}

// A snapshot is the JSON of a state, or why there is none, as with a NaN. Then it can't be saved, and a server keeps its log.
type snapshot struct {
	machine *Machine
	encoded []byte
	err     error
}

// Source returns the machine, for [statemachine.Freeze].
func (s *snapshot) Source() statemachine.Machine { return s.machine }

// SnapshotBytes implements [statemachine.State].
func (s *snapshot) SnapshotBytes() int { return statemachine.FrameBytes + len(s.encoded) }

// Save implements [statemachine.State].
func (s *snapshot) Save(into []byte) int {
	if len(into) < s.SnapshotBytes() || s.check() != nil {
		return 0
	}
	return format.Seal(into, copy(format.Frame(into, len(s.encoded)), s.encoded))
}

// check decodes the snapshot, since a server cuts its log once it is saved. JSON writes more than it reads, such as values
// nested deeper than 10,000 levels.
func (s *snapshot) check() error {
	if s.err != nil {
		return fmt.Errorf("typed: the state can't be encoded: %w", s.err)
	}
	loaded, err := s.machine.decode(s.encoded)
	if err != nil {
		return fmt.Errorf("typed: the state could not be loaded again: %w", err)
	}
	if again, err := json.Marshal(loaded.Addr().Interface()); err != nil || !bytes.Equal(again, s.encoded) {
		return errors.New("typed: the state would be loaded as another one: is one of its strings not UTF-8?")
	}
	return nil
}

// WriteTo implements [io.WriterTo].
func (s *snapshot) WriteTo(to io.Writer) (int64, error) {
	if err := s.check(); err != nil {
		return 0, err
	}
	return format.Write(to, uint64(len(s.encoded)), func(to io.Writer) error {
		_, err := to.Write(s.encoded)
		return err
	})
}

// Freeze implements [statemachine.Freezer], so that a server encodes the state once for a snapshot.
func (m *Machine) Freeze() statemachine.State {
	encoded, err := json.Marshal(m.state)
	return &snapshot{m, encoded, err}
}

// decode returns a new state. It does not touch the machine's.
func (m *Machine) decode(encoded []byte) (reflect.Value, error) {
	state := reflect.New(reflect.TypeOf(m.state).Elem())
	return state.Elem(), decodeStrictly(encoded, state.Interface())
}

// SnapshotBytes implements [statemachine.Machine].
func (m *Machine) SnapshotBytes() int { return m.Freeze().SnapshotBytes() }

// Save implements [statemachine.Machine].
func (m *Machine) Save(into []byte) int { return m.Freeze().Save(into) }

// Load implements [statemachine.Machine]. A field that the snapshot lacks gets its zero value. A snapshot with a field
// that the state lacks is refused as [statemachine.WrongFormat].
func (m *Machine) Load(from []byte) statemachine.Damage {
	body, damage := format.Open(from)
	if damage != statemachine.Intact {
		return damage
	}
	loaded, err := m.decode(body)
	if err != nil {
		return statemachine.WrongFormat
	}
	reflect.ValueOf(m.state).Elem().Set(loaded)
	return statemachine.Intact
}
