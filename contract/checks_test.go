package contract

import (
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/statemachine/session"
)

func TestWhatClientsWerePromisedIsHeldAgainstTheLog(t *testing.T) {
	given := command{commandID: commandID{session: 1, sequence: 1}, opcode: add, register: 1, value: 1}
	happened := map[commandID]firstApplication{given.commandID: {index: 7, answer: answer{value: 1}}}
	for _, c := range []struct {
		want    string
		act     operation
		effects map[commandID]firstApplication
	}{
		{"", operation{command: given, sent: true, done: true, answer: answer{value: 1}}, happened},
		{"", operation{command: given, sent: true}, nil},
		{"is in no log", operation{command: given, sent: true, done: true, answer: answer{value: 1}}, nil},
		{"but resulted in", operation{command: given, sent: true, done: true, answer: answer{value: 2}}, happened},
		{"was refused", operation{command: given, sent: true, refused: true}, happened},
		{"was never sent", operation{command: given}, happened},
	} {
		got := failureOf(func() { new(scenarioRun).verifyCommand(&c.act, c.effects) })
		if c.want == "" && got != "" || !strings.Contains(got, c.want) {
			t.Errorf("%+v: the check says %q, want %q", c.act, got, c.want)
		}
	}
}

func TestACommandThatNoClientGaveIsNoticed(t *testing.T) {
	given := command{commandID: commandID{session: 1, sequence: 1}, opcode: add, register: 1, value: 1}
	changed, invented := given, given
	changed.register++
	invented.sequence++
	for _, applied := range []command{given, changed, invented} {
		machine, open := NewMachine(), make([]byte, session.OpenBytes)
		session.PutOpen(open)
		s := scenarioRun{applied: appliedLog{entries: map[uint64]Applied{}, lowest: 1, highest: 2}}
		s.history.invoke(operation{command: given})
		s.applied.entries[1] = Applied{Command: open, Response: slices.Clone(machine.Apply(1, open))}
		s.applied.entries[2] = Applied{Command: applied.encode(), Response: machine.Apply(2, applied.encode())}
		if got := failureOf(func() { s.replay(NewMachine()) }); (got == "") != (applied == given) {
			t.Errorf("%v: the check says %q", &applied, got)
		}
	}
}

// failureOf is how a part of a scenario fails, or "".
func failureOf(do func()) (text string) {
	defer func() {
		if f, failed := recover().(failure); failed {
			text = f.text
		}
	}()
	do()
	return ""
}
