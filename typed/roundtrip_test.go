package typed_test

import (
	"cmp"
	"container/list"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/typed"
)

// rounded loses digits in its own encoding.
type rounded struct{ value float64 }

func (r rounded) MarshalJSON() ([]byte, error)  { return fmt.Appendf(nil, "%.2f", r.value), nil }
func (r *rounded) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &r.value) }

// A line has private pointers, which form a cycle and point into the line itself.
type line struct{ names list.List }

func (l *line) MarshalText() (text []byte, _ error) {
	for e := l.names.Front(); e != nil; e = e.Next() {
		text = fmt.Appendln(text, e.Value)
	}
	return text, nil
}

func (l *line) UnmarshalText(text []byte) error {
	for name := range strings.FieldsSeq(string(text)) {
		l.names.PushBack(name)
	}
	return nil
}

type Options struct {
	Locked bool `json:",omitempty"`
}

// whyNotSaved returns the error of a snapshot of a value.
func whyNotSaved[T any](value T) string {
	return fmt.Sprint(statemachine.WriteState(typed.New(&Box[T]{value}).Freeze(), io.Discard))
}

func TestAStateThatWouldBeLoadedAsAnotherIsNotSaved(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	type cursor struct {
		Users   []Users
		Current *Users
	}
	users, counts := make([]Users, 2), map[int]int{}
	for _, test := range [][2]string{
		{whyNotSaved([]rounded{{1}, {0.125}}), ".Value[1].value would be decoded as another value"},
		{whyNotSaved(struct{ *Options }{&Options{}}), ".Value.Options would be"},
		{whyNotSaved(map[int]string{1: "M\xfc"}), ".Value[…] is not UTF-8"},
		{whyNotSaved(time.Unix(1e9, 0).In(berlin)), "Europe/Berlin"},
		{whyNotSaved(time.Unix(1e9, 0).In(time.FixedZone("", 3601))), ".Value would be"},
		{whyNotSaved(map[time.Time]int{time.Now(): 1}), "has a key"},
		{whyNotSaved(ordered{rounded{0.125}}), ".Value would be"},
		{whyNotSaved([]*Users{&users[0], &users[0]}), "refer to one value"},
		{whyNotSaved(cursor{users, &users[1]}), "refer to one value"},
		{whyNotSaved([]map[int]int{counts, counts}), "refer to one value"},
		{whyNotSaved(slices.Repeat([]*big.Int{big.NewInt(1)}, 2)), "refer to one value"},
	} {
		if !strings.Contains(test[0], test[1]) {
			t.Errorf("the error is %q, want %q in it", test[0], test[1])
		}
	}
}

func TestAStateThatJSONKeepsIsSaved(t *testing.T) {
	type cached struct {
		Sum int `json:"-"`
	}
	tags, users := []string{"a"}, make([]Users, 2)
	for i, got := range []string{
		whyNotSaved([]time.Time{{}, time.Now(), time.Now().UTC(), time.Now().In(time.FixedZone("", 3600))}),
		whyNotSaved([]*big.Int{nil, new(big.Int).Sub(big.NewInt(1), big.NewInt(1))}),
		whyNotSaved([]net.IP{nil, {10, 0, 0, 1}}),
		whyNotSaved(map[netip.Addr]netip.Addr{netip.MustParseAddr("fe80::1%a"): netip.MustParseAddr("fe80::2%a")}),
		whyNotSaved([]json.RawMessage{nil, []byte(`{"a": "\ufffd<"}`)}),
		whyNotSaved([][]string{nil, {}, tags, tags}),
		whyNotSaved([]*Users{&users[0], &users[1]}),
		whyNotSaved([]*struct{}{{}, {}}),
		whyNotSaved([]map[int]int{nil, nil, {}, {}}),
		whyNotSaved(rounded{0.25}),
		whyNotSaved(cached{1}),
	} {
		if got != "<nil>" {
			t.Errorf("state %d: %s", i, got)
		}
	}
}

// A slot has a private time.
type slot struct{ start time.Time }

func (s slot) MarshalText() ([]byte, error)     { return s.start.MarshalText() }
func (s *slot) UnmarshalText(text []byte) error { return s.start.UnmarshalText(text) }

// JSON decodes such a key into the server's zone if the offset fits, and only there would it find the key again.
func TestATimeAsAKeyIsAcceptedOnlyInUTC(t *testing.T) {
	type day struct{ time.Time }
	for _, m := range []*typed.Machine{typed.New(&Box[map[time.Time]int]{}), typed.New(&Box[map[day]int]{}), typed.New(&Box[map[slot]int]{})} {
		for offset, want := range map[string]string{"Z": `{"result"`, "+00:00": "times in UTC", "+02:00": "times in UTC", "+05:30": "times in UTC"} {
			if got := m.Apply(1, fmt.Appendf(nil, `{"Value":{"2026-07-01T00:00:00%s":1}}`, offset)); !strings.Contains(string(got), want) {
				t.Errorf("%T, %s: got %s, want %q in it", m.State(), offset, got, want)
			}
		}
	}
}

func TestAStateThatPointsIntoItselfIsLoadedInPlace(t *testing.T) {
	var original, loaded Box[line]
	original.Value.names.PushBack("Ada")
	if damage := typed.New(&loaded).Load(save(typed.New(&original))); damage != statemachine.Intact {
		t.Fatal(damage)
	}
	if names := &loaded.Value.names; names.Remove(names.Front()) != "Ada" || names.Len() != 0 {
		t.Errorf("%d names are left", names.Len())
	}
}

func TestASnapshotIsNotLoadedIntoAShorterArray(t *testing.T) {
	saved := save(typed.New(&Box[[2]int]{[2]int{1, 2}}))
	shorter, longer := typed.New(&Box[[1]int]{}).Load(saved), typed.New(&Box[[3]int]{}).Load(saved)
	if shorter != statemachine.WrongFormat || longer != statemachine.Intact {
		t.Errorf("shorter: %v; longer: %v", shorter, longer)
	}
}

func TestAResultThatJSONWouldChangeIsAnErrorButNoRejection(t *testing.T) {
	for _, m := range []*typed.Machine{typed.New(&Box[string]{"M\xfc"}), typed.New(&Box[float64]{math.NaN()}), typed.New(&Box[rounded]{rounded{0.125}})} {
		got, err := typed.Decode[any](m.Query([]byte("{}")))
		if _, rejected := errors.AsType[typed.RejectionError](err); rejected || !strings.Contains(fmt.Sprint(err), "was carried out") {
			t.Errorf("%v, and the error %#v", got, err)
		}
	}
}

func TestALargeIntegerKeepsItsDigitsInAnInterface(t *testing.T) {
	got, err := typed.Decode[any](typed.New(&Box[int64]{1<<53 + 1}).Query([]byte("{}")))
	if fmt.Sprint(got) != "9007199254740993" {
		t.Errorf("%v, %v", got, err)
	}
}

// A side is "B" for buy, or "S" for sell.
type side bool

func (s side) MarshalText() ([]byte, error) {
	return []byte(map[side]string{false: "B", true: "S"}[s]), nil
}

func (s *side) UnmarshalText(text []byte) error {
	*s = string(text) == "S"
	return nil
}

func TestACommandOfWhichAPartWouldBeDroppedIsRejected(t *testing.T) {
	type command struct {
		Users
		Text   string `json:"text"`
		Pair   [2]int
		Counts map[int]int
		Names  map[string]*int
		Raw    json.RawMessage
		Price  rounded
		Sides  []side
		Quoted string `json:",string"`
	}
	for fields, want := range map[string]string{
		"\"text\":\"M\xfc\"":          "not UTF-8",
		`"text":"\ud83d"`:             "surrogate",
		`"text":"\ude00\ud83d\ude00"`: "surrogate",
		`"text":"a","TEXT":"b"`:       "twice",
		`"LastID":1,"lastid":2`:       "twice",
		`"Counts":{"1":1,"01":2}`:     "twice",
		`"Names":{"a":1,"a":2}`:       "twice",
		`"Price":0.125`:               "another value",
		`"Pair":[1,2,3]`:              "too long",
		`"LastID":null`:               "null is no int",
		`"Quoted":"\"\\ud83d\""`:      "surrogate",
		`"Quoted":"\"a\""`:            "<nil>",
		`"Sides":["S",null]`:          "null is no",

		`"Text":"\uD83D\ude00\\ud83d\ufffd","Pair":[1,2],"Counts":null,"Names":{"a":null,"A":1},"Raw":[{}]`: "<nil>",
	} {
		_, err := typed.Decode[command](typed.New(&Box[command]{}).Apply(1, []byte(`{"Value":{`+fields+`}}`)))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: the error is %v, want %q in it", fields, err, want)
		}
	}
}

func TestSimtestSaysWhyAStateIsNotSaved(t *testing.T) {
	err := simtest.Check(simtest.Subject{
		New:  func() statemachine.Machine { return typed.New(&Box[string]{"M\xfc"}) },
		Next: func(*simtest.Client) simtest.Operation { return simtest.Operation{Command: []byte("x")} },
	}, 1, 1)
	if !strings.Contains(fmt.Sprint(err), "UTF-8") {
		t.Error(err)
	}
}

// A size is "S" or "L". Its methods panic at anything else.
type size int

func (s size) MarshalText() ([]byte, error) { return []byte{"SL"[s-1]}, nil }
func (s *size) UnmarshalText(text []byte) error {
	*s = size(strings.IndexByte("SL", text[0]) + 1)
	return nil
}

// An amount can't be compared while it is zero.
type amount struct{ cents *big.Int }

func (a amount) MarshalJSON() ([]byte, error)     { return json.Marshal(a.cents) }
func (a *amount) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, &a.cents) }
func (a amount) Equal(b amount) bool              { return a.cents.Int64() == b.cents.Int64() }

func TestAPanicInACheckStopsNoServer(t *testing.T) {
	for _, command := range []string{`{}`, `{"Value":""}`} {
		_, err := typed.Decode[size](typed.New(&Box[size]{1}).Apply(1, []byte(command)))
		if _, rejected := errors.AsType[typed.RejectionError](err); !rejected {
			t.Errorf("%s: the error is %v, want a rejection", command, err)
		}
	}
	if got, err := typed.Decode[any](typed.New(&Box[size]{}).Query([]byte("{}"))); !strings.Contains(fmt.Sprint(err), "panicked") {
		t.Errorf("%v, and the error %v", got, err)
	}
	if why := whyNotSaved(amount{}); !strings.Contains(why, "panicked") {
		t.Errorf("the snapshot's error is %s", why)
	}
}

func TestAPointerToWhatTheNextAppendOverwritesIsNotSaved(t *testing.T) {
	type stack struct {
		Users  []Users
		Popped *Users
		Total  big.Int
	}
	users := make([]Users, 2)
	for _, total := range []int64{0, 7} { // the second is compared without a copy
		if why := whyNotSaved(stack{users[:1], &users[1], *big.NewInt(total)}); !strings.Contains(why, "refer to one value") {
			t.Errorf("total %d: the error is %s", total, why)
		}
	}
}

func TestANegativeZeroDoesNotStopSnapshots(t *testing.T) {
	type omitted struct {
		X float64 `json:",omitzero"`
	}
	type kept struct {
		X    float64
		Next *int
	}
	zero := math.Copysign(0, -1)
	if why := whyNotSaved(omitted{zero}); why != "<nil>" {
		t.Errorf("omitted: the error is %s", why)
	}
	if why := whyNotSaved([1]kept{{X: zero}}); why != "<nil>" {
		t.Errorf("kept: the error is %s", why)
	}
}

func TestATimeThatWouldLoseTheNameOfItsZoneIsNotSaved(t *testing.T) {
	if why := whyNotSaved(time.Unix(1e9, 0).In(time.FixedZone("EST", -5*3600))); !strings.Contains(why, "zone EST") {
		t.Errorf("the error is %s", why)
	}
}

func TestAPanicWhileTheStateIsEncodedStopsNoServer(t *testing.T) {
	if why := whyNotSaved(size(0)); !strings.Contains(why, "panicked") {
		t.Errorf("the error is %s", why)
	}
	if saved := save(typed.New(&Box[size]{})); len(saved) != 0 {
		t.Errorf("saved %q", saved)
	}
}

// An ordered value is compared by its method Cmp.
type ordered struct{ rounded }

func (o ordered) Cmp(other ordered) int { return cmp.Compare(o.value, other.value) }
