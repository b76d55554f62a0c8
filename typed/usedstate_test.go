package typed_test

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/typed"
)

func panicOf(f func()) (text string) {
	defer func() { text, _ = recover().(string) }()
	f()
	return ""
}

var globalState pointed

func TestAStateThatWouldGetCommandsTwiceIsRefused(t *testing.T) {
	for _, state := range []*pointed{{}, &globalState} {
		*state = pointed{}
		earlier := typed.New(state)
		earlier.Apply(1, []byte("5"))
		if got := panicOf(func() { typed.New(state) }); !strings.Contains(got, "has changed since") {
			t.Errorf("a used state: %q", got)
		}
		*state = pointed{}
		typed.New(state).Apply(1, []byte("5"))
		if got := panicOf(func() { earlier.Apply(2, []byte("5")) }); !strings.Contains(got, "two machines") || state.Sum != 5 {
			t.Errorf("a shared state: %q, and the sum is %d", got, state.Sum)
		}
	}
}

type (
	byValue  struct{ Sum int }
	Counting map[int]int
)

func (b byValue) Apply(add int) (int, error)  { return b.Sum + add, nil }
func (b byValue) Query(int) (int, error)      { return b.Sum, nil }
func (c Counting) Apply(key int) (int, error) { c[key]++; return c[key], nil }
func (c Counting) Query(key int) (int, error) { return c[key], nil }

func TestAnApplyThatWouldChangeACopyIsRefused(t *testing.T) {
	for _, got := range []string{panicOf(func() { typed.New(&byValue{}) }), panicOf(func() { typed.New(&struct{ byValue }{}) })} {
		if !strings.Contains(got, "pointer receiver") {
			t.Errorf("got %q", got)
		}
	}
	typed.New(&Counting{})
	typed.New(&struct{ Counting }{})
	typed.New(&struct{ *Stock }{&Stock{}})
}
