package hosting

import (
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/ledger"
	"github.com/driftless-raft/driftless/internal/sim/register"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/statemachine/session"
)

type (
	mistypedRecord struct{ *ledger.Ledger }
	withoutErrors  struct{ mistypedRecord }
	embedding      struct{ statemachine.Machine }
	holding        struct {
		register.Machine

		part statemachine.Machine
	}
	accounting struct{ register.Machine }
	versioned  struct {
		register.Machine

		version uint32
	}
	mistypedNeeds struct{ versioned }
	digesting     struct{ register.Machine }
)

func (mistypedRecord) Record(string) []byte    { return nil }
func (withoutErrors) Commit(string, []byte)    {}
func (*accounting) Commit(int)                 {}
func (*accounting) Record(int)                 {}
func (v *versioned) Version() uint32           { return v.version }
func (*versioned) Needs(command []byte) uint32 { return uint32(len(command)) }
func (*mistypedNeeds) Needs(string) uint32     { return 1 }
func (*digesting) Digest() uint64              { return 1 }

func withTable(m statemachine.Machine) *session.Machine {
	table := new(session.Machine)
	table.Format(&session.Memory{Slots: make([]session.TableEntry, 2), Responses: make([]byte, 2)}, m)
	return table
}

func TestANearMissIsRefusedIfItLosesWritesAndOtherwiseWarnedOf(t *testing.T) {
	const fine, warned, refused = "fine", "warned", "refused"
	l, second := new(ledger.Ledger), &versioned{version: 2}
	durable := statemachine.Adapt(l)
	for name, row := range map[string]struct {
		machine statemachine.Machine
		want    string
	}{
		"no abilities":               {new(register.Machine), fine},
		"a database":                 {durable, fine},
		"both without errors":        {statemachine.Adapt(withoutErrors{mistypedRecord{l}}), refused},
		"a mistyped Record":          {statemachine.Adapt(mistypedRecord{l}), refused},
		"a wrapper":                  {embedding{durable}, refused},
		"two wrappers":               {&embedding{embedding{durable}}, refused},
		"a wrapper around sessions":  {&struct{ session.Machine }{*withTable(durable)}, refused},
		"a database as a part":       {&holding{part: durable}, warned},
		"methods for other purposes": {new(accounting), warned},
		"hidden versions":            {embedding{second}, refused},
		"a hidden first version":     {embedding{&versioned{version: 1}}, warned},
		"declared versions":          {statemachine.Declared{Machine: embedding{second}, Versions: second}, fine},
		"a mistyped Needs":           {&mistypedNeeds{*second}, refused},
		"commits without a database": {&statemachine.Declared{Machine: second, CommitEachCommand: true}, refused},
		"hidden sessions":            {statemachine.Declared{Machine: embedding{withTable(durable)}, Database: l}, refused},
		"no machine":                 {statemachine.Declared{Database: l}, refused},
		"a digest within sessions":   {withTable(new(digesting)), fine},
	} {
		got := fine
		warnings, err := Describe(row.machine).Check()
		if err != nil {
			got = refused
		} else if len(warnings) > 0 {
			got = warned
		}
		if got != row.want {
			t.Errorf("%s: got %s (%q, %v), want %s", name, got, warnings, err, row.want)
		}
	}
}

func TestVersionsWithinSessionsSeeTheInnerCommand(t *testing.T) {
	command := make([]byte, session.HeaderBytes+2)
	session.PutCommand(command, 1, 1, 2)
	if got := ProgramOf(withTable(&versioned{version: 2})).Needs(command); got != 2 {
		t.Errorf("got version %d, want 2", got)
	}
}

type batching struct {
	register.Machine

	expected []raft.Index
}

func (b *batching) ExpectBatch(indexes []raft.Index, _ [][]byte) { b.expected = indexes }

func TestABatchWithinSessionsEndsBeforeARepetition(t *testing.T) {
	inner, command := new(batching), make([]byte, session.HeaderBytes)
	table := withTable(inner)
	table.Apply(1, command[:session.PutOpen(command)])
	session.PutCommand(command, 1, 1, 0)
	ProgramOf(table).Batcher.ExpectBatch([]raft.Index{2, 3}, [][]byte{command, command})
	if want := []raft.Index{2}; !slices.Equal(inner.expected, want) {
		t.Errorf("got %v, want %v", inner.expected, want)
	}
}

func TestOnlyAServiceRefusesADatabaseWithinTheProgramsOwnSessions(t *testing.T) {
	for kind, want := range map[Kind]bool{Direct: false, Custom: true} {
		d := Describe(withTable(statemachine.Adapt(new(ledger.Ledger))))
		d.Kind = kind
		if _, err := d.Check(); (err != nil) != want {
			t.Errorf("%s: got %v, want a refusal: %t", kind, err, want)
		}
	}
}
