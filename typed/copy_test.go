package typed_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/typed"
)

// A counted counts how often its type is decoded.
type counted int

var decodings int

func (c *counted) UnmarshalJSON(text []byte) error {
	decodings++
	return json.Unmarshal(text, (*int)(c))
}

func TestAServerDoesNotWaitWhileASnapshotIsDecoded(t *testing.T) {
	type item struct {
		Count counted
		Due   time.Time
		Raw   json.RawMessage
		Total *big.Int
	}
	decodings = 0
	frozen := typed.New(&Box[map[int][]*item]{map[int][]*item{1: {{Due: time.Now(), Raw: []byte("1")}}}}).Freeze()
	if decodings != 0 {
		t.Error("Freeze has decoded the state")
	}
	if frozen.Save(make([]byte, frozen.SnapshotBytes())) == 0 || decodings != 1 {
		t.Errorf("Save has decoded the state %d times, or failed", decodings)
	}
}

func TestASnapshotIsComparedWithTheStateAsItWasFrozen(t *testing.T) {
	type inner struct{ Bytes []byte }
	type item struct {
		inner
		Names [1]map[string]*string
		Total big.Int
	}
	for _, total := range []int64{0, 7} { // the second can't be copied
		first := &item{inner{[]byte{1}}, [1]map[string]*string{{"a": new("Ada"), "b": nil}}, *big.NewInt(total)}
		state := &Box[[]*item]{[]*item{first, {}}}
		m := typed.New(state)
		want, frozen := save(m), m.Freeze()
		first.Bytes[0], *first.Names[0]["a"], first.Names[0]["c"], state.Value[1] = 2, "M\xfc", nil, first
		first.Total.SetInt64(8)
		got := make([]byte, frozen.SnapshotBytes())
		if frozen.Save(got) == 0 || !bytes.Equal(got, want) {
			t.Errorf("saved %q, want %q", got, want)
		}
	}
}

// BenchmarkFreeze measures how long a server stands still for a snapshot of 4 MB.
func BenchmarkFreeze(b *testing.B) {
	type job struct {
		ID   int
		Work string
		Tags []string
		Due  time.Time
	}
	var state Box[struct {
		Waiting []job
		Running map[int]*job
	}]
	state.Value.Running = map[int]*job{}
	for id := range 22_000 {
		one := job{id, fmt.Sprint("wash the dishes ", id), []string{"home"}, time.Unix(1e9, 0).UTC()}
		state.Value.Waiting, state.Value.Running[id] = append(state.Value.Waiting, one), &one
	}
	m := typed.New(&state)
	b.Run("whole", func(b *testing.B) {
		for b.Loop() {
			b.SetBytes(int64(m.Freeze().SnapshotBytes()))
		}
	})
	b.Run("encoding", func(b *testing.B) {
		for b.Loop() {
			b.SetBytes(int64(m.SnapshotBytes()))
		}
	})
}
