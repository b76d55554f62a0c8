package hashicorp_test

import (
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/adapters/hashicorp"
)

type outcome struct{ err error }

type embeddedOutcome struct {
	*outcome
	Name string
}

type taggedOutcome struct {
	Err error `json:"-"`
}

type batchOutcome struct{ Parts []outcome }

type wrappedBatch struct{ batchOutcome }

type plainOutcome struct{ Err error }

type skippedOutcome struct {
	plainOutcome `json:"-"`
}

type otherOutcome struct{ Err error }

type clashingOutcome struct {
	plainOutcome
	otherOutcome
}

type shadowedOutcome struct {
	plainOutcome
	Err error
}

type timedOutcome struct {
	time.Time
	Err error
}

// A describedOutcome has a MarshalJSON of its own, beside that of its time.
type describedOutcome timedOutcome

func (d describedOutcome) MarshalJSON() ([]byte, error) { return json.Marshal(d.Err.Error()) }

type link struct{ Next *shadowedCycle }

// JSON skips the promoted Next of a shadowedCycle.
type shadowedCycle struct {
	link
	Next int
}

type rawText []byte

func (r rawText) MarshalText() ([]byte, error) { return r, nil }

// A binaryID is a string that need not be UTF-8, since it encodes itself as bytes.
type binaryID string

func (b binaryID) MarshalJSON() ([]byte, error) { return json.Marshal([]byte(b)) }

func responseTo(response any) string {
	return string(hashicorp.New(hashicorp.Config{FSM: echo{response: response}}).Apply(1, nil))
}

func TestAResponseThatJSONWouldFalsifyIsReplacedByTheReason(t *testing.T) {
	for _, c := range []struct {
		response any
		want     string
	}{
		{outcome{io.EOF}, "an error in the field err"},
		{&outcome{io.EOF}, "an error in the field err"},
		{embeddedOutcome{outcome: &outcome{io.EOF}}, "an error in the field err"},
		{taggedOutcome{io.EOF}, "an error in the field Err"},
		{[]outcome{{}, {io.EOF}}, "an error in the field err"},
		{map[string]any{"a": struct{ Last *outcome }{&outcome{io.EOF}}}, "an error in the field err"},
		{struct{ result any }{io.EOF}, "an error in the field result"},
		{wrappedBatch{batchOutcome{[]outcome{{io.EOF}}}}, "an error in the field err"},
		{skippedOutcome{plainOutcome{io.EOF}}, "an error in the field Err"},
		{struct{ last plainOutcome }{plainOutcome{io.EOF}}, "an error in the field Err"},
		{clashingOutcome{plainOutcome: plainOutcome{io.EOF}}, "an error in the field Err"},
		{shadowedOutcome{plainOutcome: plainOutcome{io.EOF}}, "an error in the field Err"},
		{timedOutcome{Err: io.EOF}, "an error in the field Err"},
		{[]*timedOutcome{{Err: io.EOF}}, "an error in the field Err"},
		{struct{ errs []error }{[]error{nil, io.EOF}}, "an error in the field errs"},
		{&struct{ refused bool }{true}, "none is exported"},
		{[]string{"M\xfcller"}, "not UTF-8"},
		{[]string{"\\\xfc"}, "not UTF-8"},
		{map[string]int{"\xfc": 1}, "not UTF-8"},
		{&embeddedOutcome{Name: "\xfc"}, "not UTF-8"},
		{[]any{rawText("\xfc")}, "not UTF-8"},
		{[]describedOutcome{{Err: errors.New("\xfc")}}, "not UTF-8"},
	} {
		if got := responseTo(c.response); !strings.Contains(got, c.want) {
			t.Errorf("%#v became %s, want %q", c.response, got, c.want)
		}
	}
}

func TestAResponseThatJSONKeepsStaysJSON(t *testing.T) {
	cycle := new(shadowedCycle)
	cycle.link.Next = cycle
	for _, response := range []any{
		cycle,
		wrappedBatch{batchOutcome{[]outcome{{}}}},
		&outcome{}, (*outcome)(nil),
		embeddedOutcome{},
		taggedOutcome{},
		timedOutcome{},
		describedOutcome{Err: io.EOF},
		struct {
			Err error `json:"failure,omitempty"`
		}{io.EOF},
		struct{ Err error }{io.EOF},
		[]string{"\ufffd", `\ufffd`},
		[]any{"\ufffd", []byte("\xfc"), binaryID("\xfc"), cycle, json.RawMessage(`"\ufffd"`)},
		struct{ Shown, hidden string }{"\ufffd", "\xfc"},
		json.RawMessage(`"\ufffd"`),
	} {
		if want, err := json.Marshal(response); err != nil || responseTo(response) != string(want) {
			t.Errorf("%#v became %s, want %s (%v)", response, responseTo(response), want, err)
		}
	}
}

func TestAnErrorThatIsANilPointerIsNoError(t *testing.T) {
	if got := responseTo((*json.SyntaxError)(nil)); got != "" {
		t.Errorf("got %q", got)
	}
}
