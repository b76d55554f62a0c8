package kv_test

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/kv"
)

func TestACommandOrAQuestionThatIsCutShortChangesNothing(t *testing.T) {
	store := kv.New(1)
	put, _ := kv.Put("key", nil)
	swap, _ := kv.CompareAndSwap("key", 0, nil)
	remove, _ := kv.Delete("key")
	question, _ := kv.RangeQuestion("key", "", 1)
	malformed := func(what, answer []byte) {
		t.Helper()
		if outcome, _ := kv.ParseResponse(answer); outcome != kv.Malformed || store.View().Revision() != 0 {
			t.Errorf("% x: %v", what, outcome)
		}
	}
	for _, command := range [][]byte{put, swap, remove} {
		for length := range command {
			malformed(command[:length], store.Apply(1, slices.Clip(command[:length])))
		}
	}
	malformed(remove, store.Apply(1, append(remove, 0)))
	for length := range question {
		malformed(question[:length], store.Query(slices.Clip(question[:length])))
	}
}

func TestAnAnswerOfAnotherLengthOrOutcomeIsNotParsed(t *testing.T) {
	store := kv.New(1)
	put, _ := kv.Put("key", nil)
	question, _ := kv.RangeQuestion("", "", 1)
	for name, c := range map[string]struct {
		answer []byte
		parses func([]byte) bool
		longer bool
	}{
		"a response": {slices.Clone(store.Apply(1, put)), func(b []byte) bool { outcome, _ := kv.ParseResponse(b); return outcome == kv.Done }, false},
		"an item":    {slices.Clone(store.Query(kv.GetQuestion("key"))), func(b []byte) bool { _, ok := kv.ParseGet("key", b); return ok }, true},
		"a range":    {slices.Clone(store.Query(question)), func(b []byte) bool { _, _, _, ok := kv.ParseRange(b); return ok }, false},
	} {
		for length := range len(c.answer) + 1 {
			if c.parses(slices.Clip(c.answer[:length])) != (length == len(c.answer)) {
				t.Errorf("%s, with %d bytes of %d", name, length, len(c.answer))
			}
		}
		if c.parses(append(c.answer, 0)) != c.longer {
			t.Errorf("%s, with a byte more", name)
		}
		if c.answer[0] = byte(kv.NotFound); c.parses(c.answer) {
			t.Errorf("%s, with another outcome", name)
		}
	}
}

func TestASnapshotHoldsTheLargestItemAndNoLargerOne(t *testing.T) {
	store, longest := kv.New(1), strings.Repeat("k", kv.KeyBytesMax)
	put, _ := kv.Put(longest, make([]byte, kv.ValueBytesMax))
	store.Apply(1, put)
	if _, err := kv.RangeQuestion(longest, longest, 1); err != nil {
		t.Errorf("the longest key as a bound: %v", err)
	}
	saved := make([]byte, store.SnapshotBytes())
	if store.Save(saved[:len(saved)-1]) != 0 || store.Save(saved) != len(saved) {
		t.Fatal("a snapshot has to be saved if, and only if, all of it fits")
	}
	if damage := kv.New(1).Load(saved); damage != statemachine.Intact {
		t.Errorf("the largest item: %v", damage)
	}
	const keyLength, valueLength = 40, 42 // offsets
	for _, at := range []int{keyLength, valueLength} {
		longer := bytes.Clone(saved)
		binary.LittleEndian.PutUint16(longer[at:], binary.LittleEndian.Uint16(longer[at:])+1)
		if damage := kv.New(1).Load(longer); damage != statemachine.Contradictory {
			t.Errorf("a larger length at offset %d: %v", at, damage)
		}
	}
}

func TestASnapshotThatEndsAnywhereIsTruncated(t *testing.T) {
	store := kv.New(1)
	for _, key := range []string{"a", "b"} {
		put, _ := kv.Put(key, []byte("value"))
		store.Apply(1, put)
	}
	saved := make([]byte, store.SnapshotBytes())
	for length := range store.Save(saved) {
		if damage := kv.New(1).Load(saved[:length]); damage != statemachine.Truncated {
			t.Errorf("with %d bytes: %v", length, damage)
		}
	}
}

func TestAnItemOfNothingButItsHeaderIsParsed(t *testing.T) {
	answer := append([]byte{byte(kv.Done), 10: 1, 13: 0}, make([]byte, 14)...)
	if items, _, _, ok := kv.ParseRange(answer); !ok || len(items) != 1 {
		t.Errorf("got %v, %v", items, ok)
	}
}
