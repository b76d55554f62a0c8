package hosting

import (
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/statemachine"
)

func TestATransactionEndsAtTheBoundsThatDurableStates(t *testing.T) {
	for name, test := range map[string]struct {
		commands, bytes, batch int
		each                   bool
		want                   []int
	}{
		"small commands": {commands: 20000, bytes: 1, batch: 1, want: []int{8192, 16384}},
		"large commands": {commands: 5, bytes: 3 << 20, batch: 1, want: []int{2, 4}},
		"batches":        {commands: 7, bytes: 3 << 20, batch: 3, want: []int{3, 6}},
		"one for each":   {commands: 2, bytes: 1, batch: 1, each: true, want: []int{1, 2}},
	} {
		var got []int
		applied, command := 0, make([]byte, test.bytes)
		transaction := Transaction{
			Program: &Program{Database: struct{ statemachine.Durable }{}, CommitsEach: test.each},
			Commit:  func() error { got = append(got, applied); return nil },
		}
		for applied < test.commands {
			_ = transaction.Apply(command, (applied+1)%test.batch != 0, func() { applied++ })
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got commits after %v commands, want %v", name, got, test.want)
		}
	}
}
