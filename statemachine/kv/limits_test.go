package kv

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/statemachine"
)

func mustApply(t *testing.T, s *Store, command []byte, err error) {
	t.Helper()
	if outcome, _ := ParseResponse(s.Apply(0, command)); err != nil || outcome != Done {
		t.Fatalf("got %v, %v", outcome, err)
	}
}

func TestACommandWithAKeyBeyondTheLimitIsTooLarge(t *testing.T) {
	for length, want := range map[int]Outcome{KeyBytesMax: Done, KeyBytesMax + 1: TooLarge} {
		command := append(binary.LittleEndian.AppendUint16([]byte{put}, uint16(length)), strings.Repeat("k", length)...)
		if got, _ := ParseResponse(New(1).Apply(0, command)); got != want {
			t.Errorf("a key of %d bytes: got %v", length, got)
		}
	}
}

func TestTheLastItemOfAnAnswerMayEndAtItsLimit(t *testing.T) {
	s, value := New(1), make([]byte, ValueBytesMax)
	for _, key := range []string{"a", "b", "c"} {
		command, err := Put(key, value)
		mustApply(t, s, command, err)
	}
	question, _ := RangeQuestion("", "", 9)
	rest := AnswerBytesMax - len(s.Query(question)) - len("d")
	for length, want := range map[int]int{rest: 4, rest + 1: 3} {
		command, err := Put("d", value[:length])
		mustApply(t, s, command, err)
		if items, _, _, _ := ParseRange(s.Query(question)); len(items) != want {
			t.Errorf("with a last value of %d bytes the answer has %d items", length, len(items))
		}
	}
}

func TestAppendingToAValueOfARangeLeavesTheNextOneAsItIs(t *testing.T) {
	s, value := New(1), strings.Repeat("v", 100)
	for _, key := range []string{"a", "b"} {
		command, err := Put(key, []byte(value))
		mustApply(t, s, command, err)
	}
	question, _ := RangeQuestion("", "", 2)
	items, _, _, _ := ParseRange(s.Query(question))
	items[0].Value = append(items[0].Value, strings.Repeat("x", 50)...)
	if got := string(items[1].Value); got != value {
		t.Errorf("the next value is %q", got)
	}
}

func TestARangeEndsWhenAskedAndTheOnlyKeyOfABranchCanBeDeleted(t *testing.T) {
	const keys = fanOut*fanOut + 1
	s := New(1)
	for i := range keys {
		command, err := Put(fmt.Sprintf("%04d", i), nil)
		mustApply(t, s, command, err)
	}
	calls := 0
	s.View().Range("", "")(func(Item) bool { calls++; return false })
	command, err := Delete(fmt.Sprintf("%04d", keys-1))
	mustApply(t, s, command, err)
	if calls != 1 || s.View().Items() != keys-1 {
		t.Errorf("%d items were yielded, and %d are left", calls, s.View().Items())
	}
}

func TestEventsAreRememberedUpToTheirLimitInBytesAndNoneFollowsTheLastRevision(t *testing.T) {
	const count = historyBytesMax / ValueBytesMax
	s, value := New(2*count), make([]byte, ValueBytesMax-1-eventBytes)
	for revision := uint64(1); revision <= count+1; revision++ {
		s.history.add(Event{Item: Item{Key: "k", Value: value, Revision: revision}})
		if _, err := s.Events(nil, 0, 1); (err == nil) != (revision <= count) {
			t.Errorf("after %d events: %v", revision, err)
		}
	}
	if forgotten := s.history.blocks[0][1]; forgotten.Value != nil {
		t.Errorf("the value of revision %d stays in memory", forgotten.Revision)
	}
	if s.history.restartAfter(count + 1); s.history.blocks != nil {
		t.Error("a value from before a snapshot stays in memory")
	}
	if events, err := s.Events(nil, 1<<64-1, 1); len(events) != 0 || err != nil {
		t.Errorf("after the largest revision there are %d events, %v", len(events), err)
	}
}

func TestACompareAndSwapWithAnEmptyKeyIsTooLargeLikeAPut(t *testing.T) {
	if got, _ := ParseResponse(New(1).Apply(0, append([]byte{compareAndSwap}, make([]byte, 10)...))); got != TooLarge {
		t.Errorf("got %v", got)
	}
}

func TestTheLargestRecordThatIsPackedCanBeOverwrittenAnyNumberOfTimes(t *testing.T) {
	s := New(1)
	for revision := range uint64(2 * largeSlot / smallBytesMax) {
		command, err := Put("k", make([]byte, smallBytesMax-itemBytes-len("k")))
		mustApply(t, s, command, err)
		if item, _ := s.View().Get("k"); item.Revision != revision+1 {
			t.Fatalf("change %d has left the revision %d", revision+1, item.Revision)
		}
	}
}

func TestASnapshotWithoutACountOfItemsIsTruncated(t *testing.T) {
	frame := make([]byte, statemachine.FrameBytes+8)
	if got := New(1).Load(frame[:format.Seal(frame, 8)]); got != statemachine.Truncated {
		t.Errorf("got %v", got)
	}
}
