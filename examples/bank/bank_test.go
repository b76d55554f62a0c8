package bank

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/linearizability"
	"github.com/driftless-raft/driftless/simtest"
	"github.com/driftless-raft/driftless/statemachine"
)

var names = []string{"alice", "bob", "carol"}

// amount is the initial balance of every account.
const amount = 100

// subject tells the simulator how to create a bank, what the clients send, and which properties to check.
func subject() simtest.Subject {
	return simtest.Subject{
		New:     func() statemachine.Machine { return New(amount, names...) },
		Next:    next,
		Check:   check,
		History: simtest.Linearizable(&model, parse),
	}
}

func TestTheBankIsLinearizableAndKeepsItsMoney(t *testing.T) { simtest.Run(t, subject()) }

// next chooses a client's next operation: usually a transfer, and sometimes a query for a balance.
func next(c *simtest.Client) simtest.Operation {
	from := names[c.Draw(len(names))]
	to := names[c.Draw(len(names))]
	if c.Draw(4) == 0 {
		return simtest.Operation{Question: Balance(from)}
	}
	return simtest.Operation{Command: Transfer(from, to, uint64(1+c.Draw(amount)))}
}

// check verifies the invariant that transfers never change the total amount of money.
func check(m statemachine.Machine) error {
	if total := m.(interface{ Total() uint64 }).Total(); total != amount*uint64(len(names)) {
		return fmt.Errorf("the accounts hold %d together, and held %d in the beginning", total, amount*len(names))
	}
	return nil
}

// balances is the model's state: the balance of each account, in the order of names.
type balances [3]uint64

// model is the sequential specification of a bank. The responses that the clients receive must be linearizable with
// respect to this model.
var model = linearizability.Specification[balances, string, string]{
	Initial: balances{amount, amount, amount},
	Step: func(before balances, input, output string) (balances, bool) {
		after, expected := before.perform(input)
		return after, output == expected
	},
	Effect: func(before balances, input string) balances {
		after, _ := before.perform(input)
		return after
	},
}

// parse returns an operation's input and output for the model. All operations act on the same object, the whole bank.
func parse(o *simtest.Operation) (object, input, output string, ok bool) {
	return "", string(o.Command) + string(o.Question), string(o.Response), true
}

// perform returns the balances after a command or a query, and the expected response.
func (b balances) perform(input string) (balances, string) {
	words := strings.Fields(input)
	account := func(name string) *uint64 {
		for i := range names {
			if names[i] == name {
				return &b[i]
			}
		}
		return nil
	}
	if words[0] == "balance" {
		return b, strconv.FormatUint(*account(words[1]), 10)
	}
	moved, _ := strconv.ParseUint(words[3], 10, 64)
	from := account(words[1])
	to := account(words[2])
	if *from < moved {
		return b, NotEnough
	}
	*from -= moved
	*to += moved
	return b, Done
}

func TestASnapshotKeepsANameThatIsNotUTF8(t *testing.T) {
	const name = "ren\xe9"
	saved := New(amount, name)
	loaded := New(0)
	snapshot := make([]byte, saved.SnapshotBytes())
	saved.Save(snapshot)
	damage := loaded.Load(snapshot)
	if got := string(loaded.Query(Balance(name))); damage != statemachine.Intact || got != strconv.Itoa(amount) {
		t.Errorf("%v, and the balance is %q", damage, got)
	}
}

func TestATransferThatWouldOverflowIsRefused(t *testing.T) {
	b := New(1<<63, names...)
	if got := string(b.Apply(1, Transfer("alice", "bob", 1<<63))); got == Done || b.balances["bob"] != 1<<63 {
		t.Errorf("%s, and bob has %d", got, b.balances["bob"])
	}
}
