package typed_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/typed"
)

// A Box is a state whose commands replace its value.
type Box[T any] struct{ Value T }

func (b *Box[T]) Apply(command Box[T]) (T, error) { *b = command; return b.Value, nil }
func (b *Box[T]) Query(struct{}) (T, error)       { return b.Value, nil }

func save(m statemachine.Machine) []byte {
	saved := make([]byte, m.SnapshotBytes())
	return saved[:m.Save(saved)]
}

func TestATypedMachineKeepsTheRulesOfAllMachines(t *testing.T) {
	err := simtest.Check(simtest.Subject{
		New: func() statemachine.Machine { return typed.New(&Stock{Items: 1000}) },
		Next: func(c *simtest.Client) simtest.Operation {
			if c.Draw(3) == 0 {
				return simtest.Operation{Question: []byte("{}")}
			}
			return simtest.Operation{Command: []byte(strconv.Itoa(c.Draw(20)))}
		},
		Check: func(m statemachine.Machine) error {
			if items := m.(*typed.Machine).State().(*Stock).Items; items < 0 {
				return fmt.Errorf("%d items", items)
			}
			return nil
		},
	}, 1, 5)
	if err != nil {
		t.Error(err)
	}
}

func TestInvalidCommandsAreRejectedAndChangeNothing(t *testing.T) {
	state := &Box[int]{7}
	m := typed.New(state)
	for _, command := range []string{"", "{", `{"Value":"x"}`, `{"Valeu":1}`, `{"Value":1}{"Value":2}`, `{"Value":1}]`, strings.Repeat("[", 1<<20)} {
		_, err := typed.Decode[int](m.Apply(1, []byte(command)))
		if _, is := errors.AsType[typed.RejectionError](err); !is || state.Value != 7 {
			t.Errorf("%.30q: error %v and value %d, want a rejection and 7", command, err, state.Value)
		}
	}
}

func TestVersionsThatDisagreeOnACommandHaveDifferentDigests(t *testing.T) {
	older, newer, restarted := typed.New(&Box[Users]{}), typed.New(&Box[Money]{}), typed.New(&Box[Money]{})
	for i, text := range [][]byte{[]byte(`{"Value":{}}`), []byte(`{"Value":{"Cents":1}}`)} {
		differ := i == 1
		older.Apply(1, text)
		newer.Apply(1, text)
		restarted.Load(save(newer))
		if (older.Digest() != newer.Digest()) != differ || restarted.Digest() != newer.Digest() {
			t.Errorf("%s: older %d, newer %d, restarted %d", text, older.Digest(), newer.Digest(), restarted.Digest())
		}
	}
}

func TestLoadReplacesTheWholeState(t *testing.T) {
	state := &Box[map[string]int]{map[string]int{"old": 1}}
	damage := typed.New(state).Load(save(typed.New(&Box[map[string]int]{map[string]int{"new": 2}})))
	if got := fmt.Sprint(state.Value); damage != statemachine.Intact || got != "map[new:2]" {
		t.Errorf("%v, and the state is %s", damage, got)
	}
}

func TestASnapshotWithAnUnknownFieldIsRefused(t *testing.T) {
	state := &Stock{Items: 3}
	if damage := typed.New(state).Load(save(typed.New(&Box[int]{1}))); damage != statemachine.WrongFormat || state.Items != 3 {
		t.Errorf("%v, and %d items", damage, state.Items)
	}
}

func TestAStateThatCannotBeEncodedIsNotSaved(t *testing.T) {
	if saved := save(typed.New(&Box[float64]{math.NaN()})); len(saved) != 0 {
		t.Errorf("saved %q", saved)
	}
}

func TestASnapshotThatCouldNotBeLoadedIsNotWritten(t *testing.T) {
	type node struct{ Next *node }
	state := &Box[*node]{}
	for range 10_001 {
		state.Value = &node{state.Value}
	}
	for name, m := range map[string]*typed.Machine{
		"deep nesting": typed.New(state),
		"binary keys":  typed.New(&Box[map[string]int]{map[string]int{"\xfe": 1, "\xff": 2}}),
	} {
		var written bytes.Buffer
		if err := statemachine.WriteState(statemachine.Freeze(m), &written); err == nil || written.Len() > 0 {
			t.Errorf("%s: error %v, and %d bytes", name, err, written.Len())
		}
		if count := m.Save(make([]byte, m.SnapshotBytes())); count > 0 { // as a machine that wraps it does
			t.Errorf("%s: Save writes %d bytes", name, count)
		}
	}
}

func TestAResponseIsEncodedByTheMethodsOfItsPointer(t *testing.T) {
	got, err := typed.Decode[Account](typed.New(&Box[Account]{Account{*big.NewInt(7)}}).Query([]byte("{}")))
	if err != nil || got.Balance.Int64() != 7 {
		t.Errorf("%v, %v", &got.Balance, err)
	}
}

// audited has state beside that of the machine whose Freeze it inherits.
type audited struct {
	*typed.Machine
	commands byte
}

func (a *audited) SnapshotBytes() int { return 1 + a.Machine.SnapshotBytes() }

func (a *audited) Save(into []byte) int {
	into[0] = a.commands
	return 1 + a.Machine.Save(into[1:])
}

func TestAMachineThatEmbedsOneIsSavedWhole(t *testing.T) {
	m := &audited{typed.New(&Stock{Items: 3}), 5}
	var written bytes.Buffer
	if err := statemachine.WriteState(statemachine.Freeze(m), &written); err != nil || !bytes.Equal(written.Bytes(), save(m)) {
		t.Errorf("%v: wrote %q, and Save %q", err, written.Bytes(), save(m))
	}
}

type stamped struct {
	time.Time
	Jobs []string
}

type booking struct {
	time.Time
	Room int
}

type Money struct {
	Cents    int
	Currency string
}

func (m Money) IsZero() bool { return m.Cents == 0 }

type sparse struct {
	Counts map[string]int `json:"counts,omitempty"`
}

type (
	Users   struct{ LastID int }
	Orders  struct{ LastID int }
	Account struct{ Balance big.Int }
	Chain   struct{ *Chain }
	level   int
)

func (level) MarshalText() ([]byte, error) { return []byte("high"), nil }

// refusalOf returns why New refuses a state with a value of a type.
func refusalOf[T any]() (text string) {
	defer func() { text, _ = recover().(string) }()
	typed.New(&Box[T]{})
	return ""
}

func TestTypesThatJSONWouldNotRestoreAreRefused(t *testing.T) {
	type tree struct{ Children []*tree }
	type accepted struct {
		tree
		When   time.Time
		Hosts  map[netip.Addr]map[uint8][]byte
		Sums   map[string]*big.Int
		Shared map[string][]Account
		Cached func()    `json:"-"`
		Due    time.Time `json:",omitzero"`
		Limit  *Money    `json:",omitempty"`
	}
	if refusal := refusalOf[accepted](); refusal != "" {
		t.Error(refusal)
	}
	for refusal, want := range map[string]string{
		refusalOf[[]struct{ count int }](): ".Value.count is unexported",
		refusalOf[map[string]any]():        ".Value is of type interface {}",
		refusalOf[struct{ C chan int }]():  ".Value.C is of type chan int",
		refusalOf[stamped]():               "embeds time.Time",
		refusalOf[map[string]big.Int]():    "must be pointers",
		refusalOf[map[string]*[]string]():  "put the slice into a struct",
		refusalOf[*map[string]int]():       "put the map into a struct",
		refusalOf[*big.Float]():            "whose precision",
		refusalOf[**int]():                 "a pointer to nil as nil",
		refusalOf[struct {
			Users []string `json:",omitempty"`
		}](): "an empty slice as nil",
		refusalOf[struct {
			Limit *Money `json:",omitzero"`
		}](): ".Limit is omitzero",
		refusalOf[struct {
			Balance Money `json:",omitzero"`
		}](): ".Balance is omitzero",
		refusalOf[map[booking]int](): "a key of",
		refusalOf[level]():           "none to decode it",
		refusalOf[sparse]():          ".Value.Counts is omitempty",
		refusalOf[struct {
			Users
			Orders
		}](): `.Orders.LastID are both "LastID"`,
		refusalOf[struct {
			*Users
			Last int `json:"LastID"`
		}](): `.Last are both "LastID"`,
		refusalOf[struct {
			time.Time
			*big.Int
		}](): ".Time.wall is unexported",
		refusalOf[struct {
			Bank     Account
			Accounts map[string][1]Account
		}](): ".Accounts.Balance is in a map",
		refusalOf[struct{ stamped }](): ".stamped embeds time.Time",
		refusalOf[Chain]():             "embeds itself",
		refusalOf[map[[2]int]int]():    "JSON needs strings or integers",
	} {
		if !strings.Contains(refusal, want) {
			t.Errorf("the refusal is %q, want %q in it", refusal, want)
		}
	}
}

func FuzzMachine(f *testing.F) {
	f.Add([]byte(`{"Value":{"a":[1,2]}}`))
	f.Add(save(typed.New(&Box[map[string][]int]{map[string][]int{"a": {1}}})))
	f.Fuzz(func(t *testing.T, input []byte) {
		m, twin := typed.New(&Box[map[string][]int]{}), typed.New(&Box[map[string][]int]{})
		m.Load(input)
		m.Apply(1, input)
		if damage := twin.Load(save(m)); damage != statemachine.Intact || !bytes.Equal(save(m), save(twin)) {
			t.Errorf("%v: %q was loaded as %q", damage, save(m), save(twin))
		}
	})
}

func TestALongRejectionFitsIntoAResponse(t *testing.T) {
	for _, name := range []string{"x", "<", "ü"} {
		reply := typed.New(&Box[int]{}).Apply(1, []byte(`{"`+strings.Repeat(name, 10_000)+`":1}`))
		_, err := typed.Decode[int](reply)
		if _, is := errors.AsType[typed.RejectionError](err); !is || len(reply) > protocol.ResponseBytesMax {
			t.Errorf("%d bytes, with the error %.80v", len(reply), err)
		}
	}
}

// A pointed state takes its commands and questions by pointer.
type pointed struct{ Sum int }

func (p *pointed) Apply(add *int) (int, error) { p.Sum += *add; return p.Sum, nil }
func (p *pointed) Query(add *int) (int, error) { return p.Sum + *add, nil }

func TestACommandThatIsANilPointerIsRejected(t *testing.T) {
	m := typed.New(&pointed{})
	if _, err := typed.Decode[int](m.Apply(1, []byte("null"))); err == nil || m.Digest() != 0 {
		t.Errorf("got %v after %d commands", err, m.Digest())
	}
	if sum, err := typed.Decode[int](m.Apply(2, []byte("5"))); sum != 5 || err != nil {
		t.Errorf("got %d, %v", sum, err)
	}
}

func TestAQuestionAtWhichQueryPanicsIsRejected(t *testing.T) {
	if _, err := typed.Decode[int](typed.New(&pointed{}).Query([]byte("null"))); err == nil || !strings.Contains(err.Error(), "nil pointer") {
		t.Errorf("got %v", err)
	}
}

func TestANumberThatItsTypeWouldRoundIsRefused(t *testing.T) {
	if damage := typed.New(&Box[float64]{}).Load(save(typed.New(&Box[int64]{1<<53 + 1}))); damage != statemachine.WrongFormat {
		t.Errorf("an int64 as a float64: %v", damage)
	}
	if damage := typed.New(&Box[float32]{}).Load(save(typed.New(&Box[float64]{1234567.89}))); damage != statemachine.WrongFormat {
		t.Errorf("a float64 as a float32: %v", damage)
	}
	for number, kept := range map[string]bool{
		"9007199254740993": false, "1e-400": false, "0.1": true, "0.10000000000000001": true, "-0.00": true, "1.50E+3": true,
		"123456789012345680000": true, "5.684341886080802e-14": true, "5e-324": true, "18446744073709551616": true,
	} {
		if _, err := typed.Decode[float64](typed.New(&Box[float64]{}).Apply(1, []byte(`{"Value":`+number+"}"))); (err == nil) != kept {
			t.Errorf("%s: %v", number, err)
		}
	}
}

func TestAQuotedNumberIsCheckedLikeAnyOther(t *testing.T) {
	type quoted struct {
		Price    float64  `json:",string"`
		Optional *float64 `json:",string"`
		Name     string
	}
	for fields, kept := range map[string]bool{
		`"Price":"9007199254740993"`: false, `"Optional":"1e-400"`: false, `"Price":"null"`: false,
		`"Price":"0.1"`: true, `"Optional":"null"`: true, `"Optional":null`: true, `"Name":"null"`: true,
	} {
		if _, err := typed.Decode[quoted](typed.New(&Box[quoted]{}).Apply(1, []byte(`{"Value":{`+fields+"}}"))); (err == nil) != kept {
			t.Errorf("%s: %v", fields, err)
		}
	}
}

type nilFailure struct{}

func (*nilFailure) Apply(int) (int, error) { return 0, nil }
func (*nilFailure) Query(int) (int, error) { return 0, (*strconv.NumError)(nil) }

func TestAnErrorThatIsANilPointerStopsNoServer(t *testing.T) {
	if reply := typed.New(&nilFailure{}).Query([]byte("1")); !bytes.HasPrefix(reply, []byte(`{"error":`)) {
		t.Errorf("got %s", reply)
	}
}

func BenchmarkApply(b *testing.B) {
	type job struct {
		ID   int
		Work string
		Tags []string
		Due  time.Time
	}
	m := typed.New(new(Box[job]))
	command := []byte(`{"Value":{"ID":7,"Work":"wash the dishes","Tags":["home"],"Due":"2027-03-25T12:00:00Z"}}`)
	for b.Loop() {
		m.Apply(1, command)
	}
}
