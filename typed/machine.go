package typed

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"sync"
	"unicode/utf8"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

// A State is a pointer to the replicated data, with its two methods. Their results must depend on the state and the
// argument alone: not on a clock, on randomness, or on the order of a map. They are never called concurrently.
//
// Each command, result and snapshot is decoded again, and refused if it differs from the original, as with a string that
// is not UTF-8, a NaN, a time in a named zone, or a map's key that is a time outside UTC. A snapshot is also refused if a
// pointer or map is shared between two parts of the state. A server that can't take snapshots logs why. Once its log is
// full, it refuses commands with that reason.
//
// A type that encodes itself is compared by its method Equal or Cmp, or else field by field. These changes are not
// refused: fields tagged `json:"-"` become zero, an omitted -0 becomes 0, slices that share an array become copies, a slice
// gets another capacity, a local time may keep only its offset, and a [json.RawMessage] keeps its meaning, not its bytes:
// nil becomes null. Within a type that encodes itself, sharing goes unnoticed, and nil counts as empty. Its methods may
// run concurrently, on copies.
//
// A loaded snapshot replaces every pointer, map and slice in the state, also one that refers to a variable outside it. So
// reach the data only through the pointer that was given to [New]: a pointer or map that the program has kept misses later commands.
//
// In a command that another program has encoded, what is missing becomes zero: a field, the end of a short array, or a
// struct that is null.
//
// JSON decodes a time into the server's own zone if the offset fits. So call UTC before you compute with dates, or servers
// in different zones get different results.
type State[Command, Response, Question, Answer any] interface {
	// Apply carries out a command. An error reaches the client as a [RejectionError], and undoes nothing.
	Apply(command Command) (Response, error)
	// Query answers a question, and changes nothing. A panic counts as an error.
	Query(question Question) (Answer, error)
}

// A Machine is a [statemachine.Machine] around a [State].
type Machine struct {
	ignoredForm

	state        any
	apply, query func([]byte) []byte
	version      uint32
	needs        func(command []byte) uint32
	accepted     uint64 // how many commands the state has carried out without an error
}

// New returns a machine that starts with the given state, which must be the same on all servers and at each start. So
// make a new one for each server: a start applies the log again. New panics at a pointer that it was given before,
// unless the state is as it was then. From then on, the earlier machine panics at a command.
//
// It panics if the state or the receiver of Apply is no pointer, or if one of the five types has a part that JSON would not
// restore, such as an unexported field or an interface. Mistakes that depend on the value are found later: see [State].
// It also panics if a state of a second or later version has a Version or a Needs that does not fit [Versioned].
func New[Command, Response, Question, Answer any](state State[Command, Response, Question, Answer]) *Machine {
	if value := reflect.ValueOf(state); value.Kind() != reflect.Pointer || value.IsNil() {
		panic(fmt.Sprintf("typed: the state is %#v, and must be a pointer to a value", state))
	}
	if t := reflect.TypeOf(state).Elem(); appliesToACopy(t) {
		panic(fmt.Sprintf("typed: %s.Apply gets a copy of the state, so its changes would be lost: give it a pointer receiver", t))
	}
	for _, t := range []reflect.Type{
		reflect.TypeOf(state).Elem(), reflect.TypeFor[Command](), reflect.TypeFor[Response](), reflect.TypeFor[Question](), reflect.TypeFor[Answer](),
	} {
		if err := (typeCheck{}).check(part{t, true}, t.String()); err != nil {
			panic("typed: " + err.Error())
		}
	}
	m, checkOwner := &Machine{state: state}, takeOver(state)
	m.version, m.needs = versionsOf[Command](state)
	_, isExact := state.(Versioned[Command])
	m.ignoredForm = ignoredForm(!isExact && needsOf[Command](state) != nil)
	m.query = handler(func(question Question) (_ Answer, err error) {
		defer func() { // nothing has changed, and a client would repeat the question until all servers have stopped
			if cause := recover(); cause != nil {
				err = fmt.Errorf("the method Query has panicked: %v", cause)
			}
		}()
		return state.Query(question)
	})
	m.apply = handler(func(command Command) (response Response, err error) {
		if v := reflect.ValueOf(command); v.Kind() == reflect.Pointer && v.IsNil() { // a panic would stop every server
			return response, fmt.Errorf("null is no %T", command)
		}
		checkOwner()
		response, err = state.Apply(command)
		if err == nil {
			m.accepted++
		}
		return response, err
	})
	return m
}

// handler returns a function that calls a method of the state with JSON. It answers {"result":…} or {"error":"…"},
// the latter with "done":true if the method has succeeded.
func handler[In, Out any](method func(In) (Out, error)) func([]byte) []byte {
	return func(request []byte) []byte {
		var in In
		if err := decodeRequest(request, &in); err != nil {
			return failure(fmt.Errorf("not the JSON of a %T: %w", in, err))
		}
		out, err := method(in)
		if err != nil {
			return failure(err)
		}
		encoded, err := encode(&out)
		if err != nil {
			return fmt.Appendf(nil, `{"error":%s,"done":true}`, quote(fmt.Errorf("the request was carried out, but its result can't be encoded: %w", err)))
		}
		return fmt.Appendf(nil, `{"result":%s}`, encoded)
	}
}

func failure(err error) []byte { return fmt.Appendf(nil, `{"error":%s}`, quote(err)) }

// errorBytesMax is the longest JSON of an error's text. A client gets no response of over 8 KiB, but an error that says
// that its command was applied.
const errorBytesMax = 8000

// quote returns the text of an error as JSON. One that is not UTF-8 is first quoted as in Go, which keeps its bytes.
func quote(err error) []byte {
	text := fmt.Sprint(err) // Error may panic, as that of a nil pointer
	if !utf8.ValidString(text) {
		text = strconv.Quote(text)
	}
	encoded, _ := json.Marshal(text) // text can always be encoded
	if len(encoded) > errorBytesMax {
		encoded, _ = json.Marshal(fmt.Sprintf("%.1000s…", text)) // a character takes up to 6 bytes
	}
	return encoded
}

// decodeRequest decodes a text that any program may have written, unless a part of it would be changed or dropped.
func decodeRequest(text []byte, into any) (err error) {
	defer recoverAs(&err)
	if err := cmp.Or(checkUnicode(text), decodeStrictly(text, into)); err != nil {
		return err
	}
	encoded, err := encode(into) // in the state, such a value would stop all snapshots
	if err == nil && bytes.Equal(encoded, text) {
		return nil // Nothing was changed or dropped, and checkText would take longer than all the rest.
	}
	return cmp.Or(checkText(text, reflect.TypeOf(into).Elem()), err)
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

// Digest implements [statemachine.Digester]. It counts the commands that were not rejected, so that servers notice if one
// version of a program rejects a command that another applies. It does not cover the state.
func (m *Machine) Digest() uint64 { return m.accepted }

// The body of a snapshot is the JSON of the state, and then the count of accepted commands, little endian.
const countBytes = 8

var format = statemachine.Format{Name: [4]byte{'j', 's', 'o', 'n'}, Version: 1}

// A snapshot is the JSON of a state, or why there is none, as with a NaN. Then it can't be saved, and a server keeps its log.
type snapshot struct {
	machine  *Machine
	accepted uint64
	encoded  []byte
	compare  func() (loaded any, err error) // with the state; loaded points to what encoded is decoded as
}

// Source returns the machine, for [statemachine.Freeze].
func (s *snapshot) Source() statemachine.Machine { return s.machine }

// SnapshotBytes implements [statemachine.State].
func (s *snapshot) SnapshotBytes() int { return statemachine.FrameBytes + len(s.encoded) + countBytes }

// Save implements [statemachine.State].
func (s *snapshot) Save(into []byte) int {
	if len(into) < s.SnapshotBytes() || s.check() != nil {
		return 0
	}
	body := format.Frame(into, len(s.encoded)+countBytes)
	binary.LittleEndian.PutUint64(body[copy(body, s.encoded):], s.accepted)
	return format.Seal(into, len(body))
}

// check returns an error unless the snapshot restores the state, since a server cuts its log once it is saved.
func (s *snapshot) check() error {
	loaded, err := s.compare()
	if err != nil {
		return fmt.Errorf("typed: the state can't be saved: %w", err)
	}
	if !isEncodedAs(loaded, s.encoded) {
		return errors.New("typed: the state would be saved as other bytes once it is loaded: check its methods for JSON")
	}
	return nil
}

func isEncodedAs(pointer any, text []byte) bool {
	encoded, err := marshal(pointer)
	return err == nil && bytes.Equal(encoded, text)
}

// WriteTo implements [io.WriterTo].
func (s *snapshot) WriteTo(to io.Writer) (int64, error) {
	if err := s.check(); err != nil {
		return 0, err
	}
	return format.Write(to, uint64(len(s.encoded)+countBytes), func(to io.Writer) error {
		if _, err := to.Write(s.encoded); err != nil {
			return err
		}
		return binary.Write(to, binary.LittleEndian, s.accepted)
	})
}

// Freeze implements [statemachine.Freezer], so that a server encodes the state once for a snapshot.
func (m *Machine) Freeze() statemachine.State {
	encoded, err := marshal(m.state)
	s := &snapshot{m, m.accepted, encoded, func() (any, error) { return nil, err }}
	if err == nil {
		s.compare = prepareComparison(reflect.ValueOf(m.state).Elem(), encoded)
	}
	return s
}

// prepareComparison returns a function that compares a state as it is now with its JSON, whatever is applied meanwhile.
func prepareComparison(state reflect.Value, encoded []byte) func() (loaded any, err error) {
	c, copied := copier{layouts: map[reflect.Type]*layout{}}, reflect.New(state.Type()).Elem()
	c.regions.add(state.Addr(), state.Type().Size())
	if c.copy(copied, state) {
		return sync.OnceValues(func() (any, error) { return (&comparison{regions: c.regions}).roundTrip(copied, encoded) })
	}
	loaded, err := (&comparison{isState: true}).roundTrip(state, encoded)
	return func() (any, error) { return loaded, err }
}

// SnapshotBytes implements [statemachine.Machine].
func (m *Machine) SnapshotBytes() int {
	encoded, _ := marshal(m.state) // Save fails too
	return statemachine.FrameBytes + len(encoded) + countBytes
}

// Save implements [statemachine.Machine].
func (m *Machine) Save(into []byte) int { return m.Freeze().Save(into) }

// Load implements [statemachine.Machine]. A field that the snapshot lacks gets its zero value. A snapshot with a field
// or an element that the state has no place for, or a number that it would round, is refused as [statemachine.WrongFormat].
// What a method UnmarshalJSON drops goes unnoticed, as in commands. So does a type that reads the same JSON in another way,
// as a string in place of a []byte.
func (m *Machine) Load(from []byte) statemachine.Damage {
	body, damage := format.Open(from)
	if damage != statemachine.Intact {
		return damage
	}
	if len(body) < countBytes {
		return statemachine.Truncated
	}
	body, count := body[:len(body)-countBytes], body[len(body)-countBytes:]
	state := reflect.ValueOf(m.state).Elem()
	loaded := reflect.New(state.Type()).Interface()
	// Only another version of the program has written other bytes.
	if decodeStrictly(body, loaded) != nil || !isEncodedAs(loaded, body) && checkText(body, state.Type()) != nil {
		return statemachine.WrongFormat
	}
	// A copy would leave behind what points into the state, as the elements of a container/list do.
	state.SetZero()
	if decodeStrictly(body, m.state) != nil {
		return statemachine.WrongFormat
	}
	m.accepted = binary.LittleEndian.Uint64(count)
	return statemachine.Intact
}
