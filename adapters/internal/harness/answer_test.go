package harness

import (
	"errors"
	"math/big"
	"net"
	"testing"
	"time"
)

type tracedError struct{ line int }

func (tracedError) Error() string { return "refused" }

type response struct {
	value any
	next  *response
}

func TestAnswersThatClientsCannotTellApartAreEqual(t *testing.T) {
	now := time.Now()
	cycle := func() *response {
		r := new(response)
		r.next = r
		return r
	}
	for _, pair := range [][2]any{
		{[]int(nil), []int{}},
		{map[int]int(nil), map[int]int{}},
		{new(7), new(7)},
		{tracedError{1}, tracedError{2}},
		{now, now.Round(0).In(time.FixedZone("east", 3600))},
		{big.NewInt(5), new(big.Int).Add(big.NewInt(2), big.NewInt(3))},
		{net.IPv4(1, 2, 3, 4), net.IP{1, 2, 3, 4}},
		{day(now), day(now.Round(0))},
		{&message{1}, &message{2}},
		{cycle(), cycle()},
		{make(chan int), make(chan int)},
	} {
		if a, b := answerOf(response{value: pair[0]}), answerOf(response{value: pair[1]}); a != b {
			t.Errorf("%v and %v", a, b)
		}
	}
}

func TestOtherAnswersDiffer(t *testing.T) {
	seen := map[string]bool{}
	for _, value := range []any{
		nil,
		1,
		"1",
		[]string{"a", "b"},
		[]string{"a, b"},
		[]string{"b", "a"},
		errors.New("1"),
		errors.New("2"),
		map[string]*int{"a": new(1)},
		map[string]*int{"a": new(2)},
		response{value: 1},
		response{next: &response{value: 1}},
	} {
		text := answerOf(value).text
		if seen[text] {
			t.Errorf("two answers are %s", text)
		}
		seen[text] = true
	}
}

// A message is like a protocol buffer.
type message struct{ sizeCache int32 }

func (*message) String() string { return "message" }

type day time.Time

func (d day) String() string { return time.Time(d).Format(time.DateOnly) }

type job struct{ work string }

func (job) String() string { return "job" }

func TestAStringMethodOfTheUserHidesNoField(t *testing.T) {
	type stamped struct {
		time.Time
		work string
	}
	for _, pair := range [][2]any{{job{"wash"}, job{}}, {&job{"wash"}, &job{}}, {stamped{work: "wash"}, stamped{}}} {
		if a, b := answerOf(pair[0]), answerOf(pair[1]); a.text == b.text || !a.nested {
			t.Errorf("%v and %v", a, b)
		}
	}
}
