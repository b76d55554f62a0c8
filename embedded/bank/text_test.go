package bank_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/embedded/bank"
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/statemachine/session"
)

// screen collects the output.
type screen struct{ strings.Builder }

func (s *screen) Write(text []byte) { s.Builder.Write(text) }

func printed(command []byte) string {
	var s screen
	bank.Print(&s, command)
	return s.String()
}

func TestTheBankAcceptsTextCommands(t *testing.T) {
	m := new(bank.Machine)
	for _, test := range []struct{ line, command, response string }{
		{"set limit 72", `set "limit" "72"`, `"72"`},
		{"  set  motto   keep  calm  ", `set "motto" "keep  calm"`, `"keep  calm"`},
		{`set quote a"b\` + "\x01", `set "quote" "a\"b\\\x01"`, `"a\"b\\\x01"`},
		{"set empty", `set "empty" ""`, `""`},
		{"get limit", "", `"72"`},
		{"remove limit", `remove "limit"`, `""`},
		{"get limit", "", "absent"},
		{"relays", "", "relays"},
		{"switch 3 on", "switch 3 on", "relays 3"},
		{"switch 15 on", "switch 15 on", "relays 3 15"},
		{"switch 3 off", "switch 3 off", "relays 15"},
		{"relays", "", "relays 15"},
	} {
		var into [bank.CommandBytes]byte
		length, question := bank.Parse([]byte(test.line), into[:])
		if length == 0 || question != (test.command == "") {
			t.Errorf("%s is taken for %d bytes of a question: %v", test.line, length, question)
			continue
		}
		answer := m.Query
		if !question {
			if got := printed(into[:length]); got != test.command {
				t.Errorf("%s is printed as %s, not %s", test.line, got, test.command)
			}
			answer = func(command []byte) []byte { return m.Apply(1, command) }
		}
		var said screen
		if bank.PrintResponse(&said, answer(into[:length])); said.String() != test.response {
			t.Errorf("%s comes to %s, not %s", test.line, said.String(), test.response)
		}
	}
	for _, line := range []string{
		"", "set", "get", "get a b", "remove a b", "set nametoolongxx 1", "set a " + strings.Repeat("x", bank.ValueBytes+1),
		"switch 16 on", "switch x on", "switch 99999999999999999999 on", "switch 3", "switch 3 maybe", "relays 3", "frobnicate",
	} {
		if length, _ := bank.Parse([]byte(line), make([]byte, 64)); length != 0 {
			t.Errorf("%q is taken for something", line)
		}
	}
}

func TestTheLogIsReadable(t *testing.T) {
	var into [64]byte
	within := into[session.HeaderBytes:]
	taken := func(length int) []byte { return slices.Clone(into[:length]) }
	for _, test := range []struct {
		command []byte
		want    string
	}{
		{taken(session.PutOpen(into[:])), "open a session"},
		{taken(session.PutCommand(into[:], 12, 3, register.PutAdd(within, 4, 100))), "session 12 command 3: register 4 += 100"},
		{taken(session.PutCommand(into[:], 12, 4, register.PutWrite(within, 4, 0))), "session 12 command 4: register 4 = 0"},
		{taken(session.PutCommand(into[:], 12, 5, register.PutCompareAndSwap(within, 4, 1, 1<<64-1))), "session 12 command 5: register 4, if 1, = 18446744073709551615"},
		{taken(session.PutCommand(into[:], 12, 6, bank.PutSet(within, []byte("a"), []byte("b")))), `session 12 command 6: set "a" "b"`},
		{taken(session.PutCommand(into[:], 12, 7, 0)), "session 12 command 7: malformed"},
	} {
		if got := printed(test.command); got != test.want {
			t.Errorf("a command is printed as %s, not %s", got, test.want)
		}
	}
}

// FuzzWords checks that the machine accepts every command that Parse produces,
// and that printed text stays on one line.
func FuzzWords(f *testing.F) {
	f.Add("set limit 72", []byte{16, 1, 'a', 'b'})
	f.Add("switch 3 on", []byte{18, 15, 7})
	f.Add("relays", []byte{2, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 17, 9})
	f.Fuzz(func(t *testing.T, line string, command []byte) {
		m := new(bank.Machine)
		var into [bank.CommandBytes]byte
		if length, question := bank.Parse([]byte(line), into[:]); length > 0 {
			response := m.Query(into[:length])
			if !question {
				response = m.Apply(1, into[:length])
			}
			if outcome, _ := bank.ParseResponse(response); outcome == bank.Malformed {
				t.Errorf("%q is taken for % x, which is malformed", line, into[:length])
			}
		}
		var said screen
		bank.Print(&said, command)
		bank.PrintResponse(&said, command)
		for _, b := range []byte(said.String()) {
			if b < ' ' || b > '~' {
				t.Errorf("% x is printed as %q", command, said.String())
			}
		}
	})
}
