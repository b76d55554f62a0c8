package session_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// twoSessions is the snapshot of session 1, without a command, and session 2, with one.
func twoSessions(t *testing.T) []byte {
	t.Helper()
	s := newSubject(t)
	s.open(t)
	s.add(s.open(t), 1)
	saved := make([]byte, s.SnapshotBytes())
	return saved[:s.Save(saved)]
}

// resealed is a snapshot with a changed body and a right checksum.
func resealed(snapshot []byte, change func(body []byte) []byte) []byte {
	format := statemachine.Format{Name: [4]byte(snapshot), Version: 1}
	body, _ := format.Open(slices.Clone(snapshot))
	body = change(body)
	frame := make([]byte, statemachine.FrameBytes+len(body))
	copy(format.Frame(frame, len(body)), body)
	return frame[:format.Seal(frame, len(body))]
}

func TestASnapshotThatNoTableHasSavedIsRefused(t *testing.T) {
	const first, second = 12, 12 + 28 // offsets of the sessions
	whole := twoSessions(t)
	expect := func(name string, snapshot []byte, want statemachine.Damage) {
		t.Helper()
		if got, streamed := newSubject(t).Load(snapshot), newSubject(t).LoadStream(bytes.NewReader(snapshot)); got != want || streamed != want {
			t.Errorf("%s: %v, and as a stream %v; want %v", name, got, streamed, want)
		}
	}
	expect("no change", whole, statemachine.Intact)
	for name, c := range map[string]struct {
		at    int
		value byte
	}{
		"more sessions than slots":       {0, 1},
		"cells without a byte":           {4, 0},
		"a response beyond its cell":     {4, 1},
		"session 0":                      {first, 0},
		"a session twice":                {second, 1},
		"a use before the session began": {second + 8, 1},
		"a command without a response":   {first + 16, 1},
		"a response without a command":   {second + 16, 0},
	} {
		expect(name, resealed(whole, func(body []byte) []byte { body[c.at] = c.value; return body }), statemachine.Contradictory)
	}
	for name, at := range map[string]int{"no slots": 0, "no cells": 4} {
		expect(name+" and no sessions", resealed(whole, func(body []byte) []byte { body[at], body[8] = 0, 0; return body }), statemachine.Contradictory)
	}
	expect("another checksum", append(slices.Clone(whole[:len(whole)-4]), 0, 0, 0, 0), statemachine.WrongChecksum)
	for length := range second + 28 + register.ResponseBytes + statemachine.FrameBytes {
		expect("a part of the body", resealed(whole, func(body []byte) []byte { return body[:length] }), statemachine.Truncated)
	}
}

func TestSessionsKeepTheirOwnResponsesAfterASnapshotReplacedOthers(t *testing.T) {
	s := newSubject(t)
	for range capacity + 1 { // the cells are no longer in the order of the slots
		s.add(s.open(t), 1)
	}
	if damage := s.Load(twoSessions(t)); damage != statemachine.Intact {
		t.Fatal(damage)
	}
	third := s.open(t)
	for range 2 { // the second time, the responses are those that were kept
		s.expect(t, 2, 1, session.Done, 1)
		s.expect(t, 1, 1, session.Done, 2)
		s.expect(t, third, 1, session.Done, 3)
	}
}

func TestOnlyACommandInASessionIsParsedAsOne(t *testing.T) {
	command := make([]byte, session.HeaderBytes)
	session.PutCommand(command, 7, 8, 0)
	if id, sequence, _, ok := session.ParseCommand(command); id != 7 || sequence != 8 || !ok {
		t.Errorf("an empty command: %d, %d, %v", id, sequence, ok)
	}
	for _, other := range [][]byte{command[:len(command)-1], append([]byte{1}, command[1:]...)} {
		if _, _, _, ok := session.ParseCommand(other); ok {
			t.Errorf("% x is parsed", other)
		}
	}
}

func TestAMachineTakesOverASnapshotWithFewerAndLargerCells(t *testing.T) {
	s := new(subject)
	if !s.Format(&session.Memory{Slots: make([]session.TableEntry, 40), Responses: make([]byte, 40)}, &s.registers) {
		t.Fatal("a byte for each session is refused")
	}
	for range 60 { // the first slots get late cells
		s.open(t)
	}
	if damage := s.Load(twoSessions(t)); damage != statemachine.Intact {
		t.Fatal(damage)
	}
	s.expect(t, 2, 1, session.Done, 1)
}

func TestATableContinuesInANewLogWhoseIndexesStartLow(t *testing.T) {
	move := func(from *subject, index raft.Index) *subject {
		to, saved := newSubject(t), make([]byte, from.SnapshotBytes())
		from.Save(saved)
		if damage := to.Load(saved); damage != statemachine.Intact {
			t.Fatal(damage)
		}
		to.index = index
		return to
	}
	open := func(s *subject) uint64 {
		_, id, _ := session.ParseResponse(s.apply(s.buffer[:session.PutOpen(s.buffer[:])]))
		return id
	}
	for start := range raft.Index(8) {
		s := newSubject(t)
		s.index = 4
		old := s.open(t)
		s.expect(t, old, 1, session.Done, 1)
		s = move(s, start)
		a, b := open(s), open(s)
		s.expect(t, a, 1, session.Done, 2)
		s.expect(t, b, 1, session.Done, 3)
		s.expect(t, old, 1, session.Done, 1)
		s = move(s, s.index)
		s.expect(t, a, 1, session.Done, 2)
	}
}
