package simtest

import (
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"sync/atomic"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
)

func subjectOnDisk(machine func() statemachine.Machine, commands ...string) Subject {
	return Subject{New: machine, Next: func(c *Client) Operation {
		if c.Draw(4) == 0 {
			return Operation{Question: []byte("count")}
		}
		return Operation{Command: []byte(commands[c.Draw(len(commands))])}
	}}
}

func newLedger() statemachine.Machine { return statemachine.Adapt(new(ledger.Ledger)) }

// A lateLedger has a bug: its snapshot holds the state at the time of writing, instead of the state when Snapshot was
// called.
type lateLedger struct{ ledger.Ledger }

func (l *lateLedger) Snapshot() (func(io.Writer) error, func(), error) {
	return func(to io.Writer) error { _, err := to.Write(l.Query(nil)); return err }, nil, nil
}

// A stuckLedger has a bug: Restore keeps the old data while a snapshot is open, as SQLite does when a file is renamed
// over its database.
type stuckLedger struct {
	ledger.Ledger

	readers atomic.Int64
}

func (l *stuckLedger) Snapshot() (func(io.Writer) error, func(), error) {
	write, _, err := l.Ledger.Snapshot()
	l.readers.Add(1)
	return write, func() { l.readers.Add(-1) }, err
}

func (l *stuckLedger) Restore(from io.Reader) error {
	if l.readers.Load() > 0 {
		return nil
	}
	return l.Ledger.Restore(from)
}

type randomLedger struct{ ledger.Ledger }

func (*randomLedger) Apply(raft.Index, []byte) []byte { return fmt.Append(nil, rand.Uint64()) }

// A doublingLedger counts each command twice.
type doublingLedger struct{ ledger.Ledger }

func (l *doublingLedger) Apply(index raft.Index, command []byte) []byte {
	l.Ledger.Apply(index, command)
	return l.Ledger.Apply(index, command)
}

func TestEachFaultOfAMachineOnDiskIsNamed(t *testing.T) {
	adding := func(machine func() statemachine.Streaming) Subject {
		return subjectOnDisk(func() statemachine.Machine { return statemachine.Adapt(machine()) }, "add")
	}
	upgraded := adding(func() statemachine.Streaming { return new(doublingLedger) })
	upgraded.Old = newLedger
	for want, subject := range map[string]Subject{
		`machine-transaction: .*Command \d+, "conflict", has another effect`: subjectOnDisk(newLedger, "add", ledger.Conflict),
		`machine-transaction: Commit fails after command \d+, "add"`: adding(func() statemachine.Streaming {
			return &ledger.Ledger{BeforeCommit: func(int) error { return io.ErrShortWrite }}
		}),
		"machine-snapshot: .*show later commands": adding(func() statemachine.Streaming { return new(lateLedger) }),
		"machine-snapshot: .*snapshot was open":   adding(func() statemachine.Streaming { return new(stuckLedger) }),
		"machine-determinism":                     adding(func() statemachine.Streaming { return new(randomLedger) }),
		"machine-abilities: .*has a Database": adding(func() statemachine.Streaming {
			return struct{ statemachine.Streaming }{new(ledger.Ledger)}
		}),
		"machine-upgrade: .*the old version's state": upgraded,
	} {
		if got := fmt.Sprint(Check(subject, 1, 10)); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestACommandMayRollBackATransactionOfItsOwn(t *testing.T) {
	subject := subjectOnDisk(func() statemachine.Machine {
		return statemachine.Declared{Machine: newLedger(), CommitEachCommand: true}
	}, "add", "add", ledger.Conflict)
	subject.Old = subject.New
	if err := Check(subject, 1, 40); err != nil {
		t.Error(err)
	}
}

type countedLedger struct {
	ledger.Ledger

	open *atomic.Int64
}

func (l *countedLedger) Close() error { l.open.Add(-1); return nil }

func TestAllMachinesOnDiskAreClosedOnce(t *testing.T) {
	var open atomic.Int64
	err := Check(subjectOnDisk(func() statemachine.Machine {
		open.Add(1)
		return statemachine.Adapt(&countedLedger{open: &open})
	}, "add"), 1, 40)
	if err != nil || open.Load() != 0 {
		t.Errorf("got %d open machines and %v, want none", open.Load(), err)
	}
}
