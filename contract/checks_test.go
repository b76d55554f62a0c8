package contract

import (
	"strings"
	"testing"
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
