package witness_test

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/sim/witness"
	"github.com/driftless-raft/driftless/linearizability"
)

type (
	input  = linearizability.RegisterInput
	output = linearizability.RegisterOutput
)

// add tells a witness of a command that added one to register 2.
func add(w *witness.Witness, index, session, sequence, value uint64) witness.Rule {
	rule, _ := w.Executed(index, session, sequence, 2, input{Kind: linearizability.Add, Value: 1}, output{Value: value})
	return rule
}

// answered reports the response to a command of session 1 to the witness.
func answered(w *witness.Witness, floor, sequence, value uint64) witness.Rule {
	rule, _ := w.Answered(floor, 1, sequence, output{Value: value})
	return rule
}

// saw reports a read to the witness.
func saw(w *witness.Witness, floor, index uint64, register int, value uint64, stale bool) witness.Rule {
	rule, _ := w.Saw(floor, index, register, value, stale)
	return rule
}

func TestAWitnessNoticesWhatNoClientMayBeTold(t *testing.T) {
	type rule = witness.Rule
	for name, c := range map[string]struct {
		tell func(w *witness.Witness) rule
		want rule
	}{
		"a command answered":                   {func(w *witness.Witness) rule { return answered(w, 0, 1, 1) }, witness.Holds},
		"one answered that came before it":     {func(w *witness.Witness) rule { return answered(w, 5, 1, 1) }, witness.RealTime},
		"one answered with another value":      {func(w *witness.Witness) rule { return answered(w, 0, 1, 2) }, witness.Effect},
		"one answered that never ran":          {func(w *witness.Witness) rule { return answered(w, 0, 9, 1) }, witness.ExactlyOnce},
		"a command that runs twice":            {func(w *witness.Witness) rule { return add(w, 7, 1, 1, 3) }, witness.ExactlyOnce},
		"another command":                      {func(w *witness.Witness) rule { return add(w, 7, 1, 2, 3) }, witness.Holds},
		"a command that does another thing":    {func(w *witness.Witness) rule { return add(w, 7, 1, 2, 4) }, witness.Effect},
		"a read of the newest":                 {func(w *witness.Witness) rule { return saw(w, 6, 6, 2, 2, false) }, witness.Holds},
		"a read of an earlier state":           {func(w *witness.Witness) rule { return saw(w, 0, 5, 2, 1, true) }, witness.Holds},
		"a read of the state before all":       {func(w *witness.Witness) rule { return saw(w, 0, 4, 2, 0, true) }, witness.Holds},
		"a read of what was never there":       {func(w *witness.Witness) rule { return saw(w, 0, 6, 2, 9, true) }, witness.Value},
		"a read of an earlier state than told": {func(w *witness.Witness) rule { return saw(w, 6, 5, 2, 1, false) }, witness.RealTime},
		"a read of a register never written":   {func(w *witness.Witness) rule { return saw(w, 0, 6, 3, 0, false) }, witness.Holds},
		"a value in a register never written":  {func(w *witness.Witness) rule { return saw(w, 0, 6, 3, 1, false) }, witness.Value},
	} {
		var w witness.Witness
		w.Reset(4)
		if broken := add(&w, 5, 1, 1, 1) + add(&w, 6, 3, 1, 2); broken != witness.Holds {
			t.Fatal(broken)
		}
		if got := c.tell(&w); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestAResponseIsTheFloorForLaterOperations(t *testing.T) {
	var w witness.Witness
	w.Reset(4)
	add(&w, 5, 1, 1, 1)
	expect := func(rule witness.Rule, told uint64) {
		t.Helper()
		if rule != witness.Holds || w.Told() != told {
			t.Errorf("%q, told up to %d, want %d", rule, w.Told(), told)
		}
	}
	expect(saw(&w, 0, 9, 2, 1, true), 0)
	expect(answered(&w, 0, 1, 1), 5)
	expect(saw(&w, 5, 8, 2, 1, false), 8)
	w.Reset(4)
	expect(add(&w, 1, 1, 1, 1), 0)
}
