package bank

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
)

// broken lists banks with deliberate bugs, some of which docs/embed/testing-your-machine.md shows. For each bank, the name
// of the violated invariant must start with rule, and the failure message must contain says.
var broken = []struct {
	name, rule, says string
	machine          func(*Bank) statemachine.Machine
}{
	{"saves its accounts in the order of a map", "machine-snapshot", "Does it range over a map?", func(b *Bank) statemachine.Machine {
		return &unsorted{b}
	}},
	{"forgets an account when it saves", "machine-", "does Save leave something out", func(b *Bank) statemachine.Machine {
		return &forgetful{b}
	}},
	{"tells the time on its receipts", "machine-determinism", "does Apply use a clock", func(b *Bank) statemachine.Machine {
		return &timestamping{b}
	}},
	{"makes money of a transfer to oneself", "check", "and held 300 in the beginning", func(b *Bank) statemachine.Machine {
		return &inflating{b}
	}},
	{"says that it is done when it is not", "history", "no order of the operations explains", func(b *Bank) statemachine.Machine {
		return &lying{b}
	}},
}

func TestEveryBrokenBankIsFound(t *testing.T) {
	for _, b := range broken {
		t.Run(b.name, func(t *testing.T) {
			s := subject()
			s.New = func() statemachine.Machine { return b.machine(New(amount, names...)) }
			if b.rule != "check" {
				s.Check = nil // Check might find the bug first, and hide the invariant that this case is about.
			}
			var f *simtest.RuleError
			err := simtest.Check(s, 1, 200)
			if !errors.As(err, &f) || !strings.HasPrefix(f.Rule, b.rule) || !strings.Contains(f.What, b.says) {
				t.Fatalf("found: %v", err)
			}
			t.Log(f)
		})
	}
}

// An unsorted bank saves its accounts in map order, so equal states give different snapshots.
type unsorted struct{ *Bank }

func (b *unsorted) Save(into []byte) int {
	var body []byte
	for name, balance := range b.balances {
		body = fmt.Appendf(body, "%s %d\n", name, balance)
	}
	copy(format.Frame(into, len(body)), body)
	return format.Seal(into, len(body))
}

// A forgetful bank leaves an account out of its snapshots.
type forgetful struct{ *Bank }

// saved returns a copy of the bank without its first account.
func (b *forgetful) saved() *Bank {
	partial := New(0)
	for _, name := range names[1:] {
		partial.balances[name] = b.balances[name]
	}
	return partial
}

func (b *forgetful) SnapshotBytes() int   { return b.saved().SnapshotBytes() }
func (b *forgetful) Save(into []byte) int { return b.saved().Save(into) }

// A timestamping bank reads the clock in Apply, so its replicas give different responses.
type timestamping struct{ *Bank }

func (b *timestamping) Apply(index raft.Index, command []byte) []byte {
	return fmt.Appendf(b.Bank.Apply(index, command), " at %s", time.Now().Format(time.TimeOnly+".000000000"))
}

// An inflating bank reads both balances before it writes either, so a transfer to the same account creates money.
type inflating struct{ *Bank }

func (b *inflating) Apply(_ raft.Index, command []byte) []byte {
	var from, to string
	var moved uint64
	if n, _ := fmt.Sscanf(string(command), "transfer %s %s %d", &from, &to, &moved); n != 3 {
		return []byte(NotACommand)
	}
	sender, senderExists := b.balances[from]
	receiver, receiverExists := b.balances[to]
	if !senderExists || !receiverExists {
		return []byte(NoSuchAccount)
	}
	if sender < moved {
		return []byte(NotEnough)
	}
	b.balances[from] = sender - moved
	b.balances[to] = receiver + moved
	return []byte(Done)
}

// A lying bank responds with Done to a transfer that it has rejected for lack of money.
type lying struct{ *Bank }

func (b *lying) Apply(index raft.Index, command []byte) []byte {
	if response := b.Bank.Apply(index, command); string(response) != NotEnough {
		return response
	}
	return []byte(Done)
}
