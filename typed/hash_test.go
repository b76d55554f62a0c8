package typed_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/typed"
)

// A set is saved as base64, in the order of its map.
type set map[string]bool

func (s set) MarshalJSON() ([]byte, error) {
	return json.Marshal([]byte(strings.Join(slices.Collect(maps.Keys(s)), " ")))
}

func (s *set) UnmarshalJSON(text []byte) error {
	var items []byte
	err := json.Unmarshal(text, &items)
	*s = set{}
	for item := range strings.FieldsSeq(string(items)) {
		(*s)[item] = true
	}
	return err
}

// A salted number is saved with another prefix each time.
type salted int

var salt atomic.Int64

func (s salted) MarshalText() ([]byte, error) {
	return fmt.Appendf(nil, "%d %d", salt.Add(1)%2, s), nil
}

func (s *salted) UnmarshalText(text []byte) error {
	_, err := fmt.Sscan(string(text), new(int), (*int)(s))
	return err
}

// Tags keeps types whose bytes vary in each kind of place.
type Tags struct {
	All    set
	Count  *salted
	ByName map[string]set
	Listed []set
}

func (t *Tags) Apply(tag string) (bool, error) {
	if t.ByName == nil {
		*t = Tags{All: set{}, Count: new(salted), ByName: map[string]set{"a": {}}, Listed: []set{{}}}
	}
	t.All[tag], t.ByName["a"][tag], t.Listed[0][tag] = true, true, true
	return true, nil
}

func (t *Tags) Query(struct{}) (int, error) { return len(t.All), nil }

func TestBytesThatVaryForEqualValuesStopNoServerWithinAnHour(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		c := startFragileCluster(t, func() *typed.Machine { return typed.New(new(Tags)) })
		for minute := range 60 {
			c.apply([]string{"red", "yellow"}[minute%2])
			c.expectStopped(time.Minute)
		}
	})
}

// hashed has a part of each kind that the hash of a state knows.
type hashed struct {
	Flag    bool
	Signed  int8
	Natural uint
	Real    float64
	Text    string
	Bytes   []byte
	List    []int
	Pair    [2]int
	Pointer *int
	Set     map[string]struct{}
	Counts  map[int]int
	Times   map[string]time.Time
	Number  big.Int
	Raw     json.RawMessage
	Stats   struct {
		Errors int
		Hidden int `json:"-"`
	} `json:",omitzero"`
	Next *hashed
}

func hashAfter(change func(*hashed)) uint64 {
	box := &Box[hashed]{Value: hashed{Text: "12", Pair: [2]int{1, 2}, Counts: map[int]int{1: 2, 2: 1}, Times: map[string]time.Time{"a": {}}}}
	m := typed.New(box)
	change(&box.Value)
	return m.HashOfTypedState()
}

func TestEachValueThatASnapshotRestoresChangesTheHash(t *testing.T) {
	seen := map[uint64]string{}
	for name, change := range map[string]func(*hashed){
		"nothing":            func(*hashed) {},
		"flag":               func(h *hashed) { h.Flag = true },
		"signed":             func(h *hashed) { h.Signed = 1 },
		"natural":            func(h *hashed) { h.Natural = 1 },
		"real":               func(h *hashed) { h.Real = 0.5 },
		"order of digits":    func(h *hashed) { h.Text = "21" },
		"bytes":              func(h *hashed) { h.Bytes = []byte{0} },
		"length":             func(h *hashed) { h.List = []int{0} },
		"order of items":     func(h *hashed) { h.Pair = [2]int{2, 1} },
		"pointer":            func(h *hashed) { h.Pointer = new(0) },
		"empty key":          func(h *hashed) { h.Set = map[string]struct{}{"": {}} },
		"values of the keys": func(h *hashed) { h.Counts = map[int]int{1: 1, 2: 2} },
		"instant":            func(h *hashed) { h.Times["a"] = time.Time{}.Add(1) },
		"offset":             func(h *hashed) { h.Times["a"] = time.Time{}.In(time.FixedZone("", 3600)) },
		"number":             func(h *hashed) { h.Number.SetInt64(2) },
		"raw message":        func(h *hashed) { h.Raw = []byte("2") },
		"field of a struct":  func(h *hashed) { h.Stats.Errors = 1 },
		"cycle":              func(h *hashed) { h.Next = h },
	} {
		got := hashAfter(change)
		if other, isTaken := seen[got]; isTaken {
			t.Errorf("got the hash %x for both %q and %q, want two hashes", got, name, other)
		}
		seen[got] = name
	}
}

func TestWhatASnapshotLosesDoesNotChangeTheHash(t *testing.T) {
	want := hashAfter(func(*hashed) {})
	for name, change := range map[string]func(*hashed){
		"a hidden field that keeps its struct from being omitted": func(h *hashed) { h.Stats.Hidden = 1 },
		"a negative zero":           func(h *hashed) { h.Real = math.Copysign(0, -1) },
		"the spelling of a message": func(h *hashed) { h.Raw = []byte(" null") },
	} {
		if got := hashAfter(change); got != want {
			t.Errorf("%s: got the hash %x, want %x", name, got, want)
		}
	}
}
