package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

// edited returns a copy of package spec with a piece of one file replaced.
func edited(t *testing.T, file, old, instead string) string {
	t.Helper()
	directory := t.TempDir()
	if err := os.CopyFS(directory, os.DirFS("../../spec")); err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(directory, file)
	text, err := os.ReadFile(name)
	if err != nil || !strings.Contains(string(text), old) {
		t.Fatalf("%q is not in %s: %v", old, file, err)
	}
	if err := os.WriteFile(name, []byte(strings.Replace(string(text), old, instead, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	return directory
}

func output(t *testing.T, arguments ...string) (string, error) {
	t.Helper()
	var out strings.Builder
	err := run(t.Context(), append([]string{"-cache=", "-solvers=z3"}, arguments...), &out)
	return out.String(), err
}

var solve = flag.Bool("solve", false, "also run the tests that need z3 and cvc5")

func needSolvers(t *testing.T) {
	t.Helper()
	if !*solve {
		t.Skip("run it with -solve after apt-get install z3 cvc5, as .ci/proof does")
	}
}

func TestEveryActionIsTranslatedAndTheLemmasAreListed(t *testing.T) {
	s, err := load("../../spec")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.obligations(); err != nil {
		t.Fatal(err)
	}
	var want strings.Builder
	s.writeLemmas(&want)
	if got, _ := os.ReadFile("../../spec/LEMMAS.md"); string(got) != want.String() {
		t.Error("spec/LEMMAS.md is out of date: run go run ./tools/prove -lemmas > spec/LEMMAS.md")
	}
}

func TestWhatTheProofWouldNotSeeIsRefused(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("it translates the specification many times; run without -short")
	}
	const stepDown = "v.role = Follower"
	for _, c := range []struct{ file, old, instead, want string }{
		{"election.go", stepDown, "v.term--", "only an integer's increment"},
		{"election.go", stepDown, "v.term = v.term - 1", "can't be translated"},
		{"election.go", stepDown, "s.servers[i].term = 0", "can't be translated"},
		{"election.go", stepDown, "for v.term < 5 { v.term++ }", "can't be translated"},
		{"election.go", stepDown, "s.election(v.term).leader = i", "must not be written here"},
		{"election.go", stepDown, "if s.audited { v.term = 0 }", "must not be written here"},
		{"election.go", stepDown, "if s.superseded(v.log) { v.term = 0 }", "reads a witness"},
		{"election.go", stepDown, "v.term = 0; if i == 0 { return nil }", "before its first effect"},
		{"election.go", stepDown, `s.assume("all", func() bool { return false })`, "only an event may assume"},
		{"durability.go", "s.syncWrite(i)", "v.synced++", "where the proof does not see it"},
		{"durability.go", "s.syncWrite(i)", "s.changed(i, true)", "where the proof does not see it"},
		{"durability.go", "s.syncWrite(i)", "clear(s.servers[:])", "where the proof does not see it"},
		{"election.go", "// enterTerm begins", "func Forget(s *State) { s.server(1).vote = 0 }\n//", "where the proof does not see it"},
		{"election.go", "// enterTerm begins", "var more = []lemma{}\n//", "would not be proven"},
		{"history.go", `s.require("the log exists"`, `s.assume("the log exists"`, "listed in assumptions"},
		{"history_lemmas.go", "s.made(b) && s.in(a, b)", "s.server(0).log == a", "reads the state of servers"},
		{"hints.go", `using("candidates' logs")`, `using("near")`, "not proven yet"},
		{"hints.go", `{"Timeout", "candidates"`, `{"Timeout", "candidate"`, "has no goal"},
	} {
		if _, err := output(t, "-spec", edited(t, c.file, c.old, c.instead)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %s the error is %v, but should say %q", c.instead, err, c.want)
		}
	}
}

func TestAFlawLeavesTheProofOpen(t *testing.T) {
	needSolvers(t)
	for _, c := range []struct{ name, file, old, instead, only, want string }{
		{"a guard is weaker", "durability.go", "commit > s.proven(v.log)", "commit > s.last(v.log)", "^Restart: commit indexes", "OPEN"},
		{"an effect is missing", "durability.go", "v.crashes++", "", "^Crash: agreements", "OPEN"},
		{"a lemma is false at first", "server_lemmas.go", "v.matched <= s.last", "v.matched < s.last", "^Init: matched is held", "OPEN"},
		{"a step is false", "hints.go", "return t > 0 &&", "return t > 1 &&", "^recordLeader: step: the candidate's log", "OPEN"},
		{
			"the cases leave something out", "hints.go", "return t > 0 &&", "cases(t > 1); return t > 1 &&",
			"^recordLeader: step: the candidate's log", "OPEN: recordLeader: step: the candidate's log, case 2",
		},
		{"axioms contradict", "axioms.go", "s.last(empty) == 0", "s.last(empty) == 0 && !s.in(empty, empty)", "^Init: control", "CONTRADICTORY"},
		{
			"the axioms have no finite model", "axioms.go", "return s.in(a, a) &&",
			"return s.last(s.entry(a).jump) > s.last(a) && s.in(a, a) &&", "^Init: control", "NO MODEL",
		},
		{"an action is never enabled", "election.go", "v.role == Down || v.role == Follower", "v.role >= Down", "^StepDown: control", "CONTRADICTORY"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if out, err := output(t, "-spec=../../spec", "-only", c.only); err != nil {
				t.Fatalf("without the flaw: %v\n%s", err, out)
			}
			out, err := output(t, "-spec", edited(t, c.file, c.old, c.instead), "-only", c.only)
			if !errors.Is(err, errOpen) || !strings.Contains(out, c.want) {
				t.Errorf("%v, but it should say %q:\n%s", err, c.want, out)
			}
		})
	}
}

// A flaw weakens a guard. It names the obligation that needs the guard, and what a random walk then finds.
type flaw struct{ name, file, old, instead, obligation, broken string }

const (
	staleRead    = "a read misses what was committed before it began"
	deposedLease = "a later term had a leader when a lease read was accepted"
	wrongCommit  = "a proposal is reported as committed, and is not"
	wrongLoss    = "a proposal is reported as lost, and is committed"

	confirmedReads = "ConfirmRead: confirmed reads"
)

var flaws = []flaw{
	{"no echo is awaited", "read.go", "y.echo > x.after", "true", confirmedReads, staleRead},
	{"an earlier round counts", "read.go", "echo > x.after", "echo >= x.after", confirmedReads, staleRead},
	{"a later term echoes", "read.go", "Follower || v.term != t", "Follower", "EchoRound: electors do not echo", staleRead},
	{"no confirmation is awaited", "read.go", "case !x.confirmed:", "case x.term == 0:", "ServeRead: a read sees all", staleRead},

	{"an echo counts as a promise", "read.go", "y.promised > x.after", "true", confirmedReads, deposedLease},
	{
		"only the previous term's promises bind", "lease.go", "t < u &&", "t+1 == u &&",
		"AcceptLeaseRead: electors do not promise", deposedLease,
	},
	{
		"a lease outlasts a transfer", "lease.go", "s.rounds(v.term+1).calledBy != 0", "false",
		"AcceptLeaseRead: electors do not promise", deposedLease,
	},

	{
		"a later term's entry counts as the proposal", "outcome.go", "s.termOf(e) != t:", "s.termOf(e) < t:",
		"ReportOutcome: reported commits", wrongCommit,
	},
	{
		"an earlier term's entry shows a loss", "outcome.go", "s.termOf(e) <= t:", "s.termOf(e) == t:",
		"ReportOutcome: step: both entries exist", wrongLoss,
	},
}

func TestWithAWeakerGuardNeitherSolverProvesItsObligation(t *testing.T) {
	needSolvers(t)
	for _, c := range flaws {
		t.Run(c.name, func(t *testing.T) {
			const both, proven = "-solvers=z3,cvc5", "1 obligations: 1 proven by every solver"
			if out, err := output(t, both, "-spec=../../spec", "-only", c.obligation); !strings.Contains(out, proven) {
				t.Fatalf("without the flaw: %v, want %q:\n%s", err, proven, out)
			}
			out, err := output(t, both, "-spec", edited(t, c.file, c.old, c.instead), "-only", c.obligation)
			if want := "OPEN: " + c.obligation; !errors.Is(err, errOpen) || !strings.Contains(out, want) {
				t.Errorf("%v, want %q:\n%s", err, want, out)
			}
		})
	}
}

// An open obligation may only be a hard one. A run of the same flawed text shows that the theorem is false.
func TestWithAWeakerGuardARandomWalkBreaksTheGuarantee(t *testing.T) {
	slow.Test(t)
	for _, c := range flaws {
		t.Run(c.name, func(t *testing.T) {
			directory := edited(t, c.file, c.old, c.instead)
			overlay := filepath.Join(directory, "overlay.json")
			text := fmt.Appendf(nil, `{"Replace": {%q: %q}}`, c.file, filepath.Join(directory, c.file))
			if err := os.WriteFile(overlay, text, 0o600); err != nil {
				t.Fatal(err)
			}
			walks := exec.CommandContext(t.Context(),
				"go", "test", "-vet=off", "-tags=slow", "-overlay", overlay, "-run=NoSequence")
			walks.Dir = "../../spec"
			if out, err := walks.CombinedOutput(); !strings.Contains(string(out), c.broken) {
				t.Errorf("%v, want %q:\n%s", err, c.broken, out)
			}
		})
	}
}

func TestAnAnswerIsKeptForItsScriptAloneAndAnErrorIsNoAnswer(t *testing.T) {
	needSolvers(t)
	s, err := findSolver(t.Context(), "z3", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	refutes := func(script string) (bool, error) { return s.refutes(t.Context(), &obligation{script: script}) }
	if refuted, err := refutes("(assert false) (check-sat)"); !refuted {
		t.Fatal(err)
	}
	if refuted, err := refutes("(assert true) (check-sat)"); refuted || err != nil {
		t.Errorf("true is refuted: %v, %v", refuted, err)
	}
	if refuted, err := refutes("(assert unknown) (assert false) (check-sat)"); refuted || err == nil {
		t.Errorf("a script with an error is refuted: %v, %v", refuted, err)
	}
	s.name = "not-installed"
	if refuted, err := refutes("(assert false) (check-sat)"); !refuted {
		t.Errorf("the solver is asked again: %v", err)
	}
}
