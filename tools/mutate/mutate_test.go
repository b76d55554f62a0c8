//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

func TestMain(m *testing.M) {
	enterSandbox()
	os.Exit(m.Run())
}

// inModule makes a module of the files the working directory, and returns options for its package low.
func inModule(t *testing.T, files map[string]string) *options {
	t.Helper()
	needSandbox(t)
	t.Chdir(t.TempDir())
	t.Setenv("GOWORK", "off")
	write(t, map[string]string{"go.mod": "module example.com/m\ngo 1.26\n", "survivors.txt": "", layersFile: "parts:\n\t.\n"})
	write(t, files)
	return &options{Packages: []string{"./low"}, Tests: regexp.MustCompile("."), Budget: time.Hour, Jobs: 1, Survivors: "survivors.txt", State: t.TempDir()}
}

func write(t *testing.T, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

// expect runs the command, and compares its error and parts of its output.
func expect(t *testing.T, o *options, want error, parts ...string) string {
	t.Helper()
	var out strings.Builder
	if err := o.run(t.Context(), &out); !errors.Is(err, want) {
		t.Fatalf("the run ends with %v, want %v:\n%s", err, want, &out)
	}
	for _, part := range parts {
		if !strings.Contains(out.String(), part) {
			t.Errorf("%q is not in:\n%s", part, &out)
		}
	}
	return out.String()
}

const everyKind = `package low

type Term uint64

type locker interface { Lock(); Unlock() }

func assert(bool) {}

func All(mutex locker, a, b int, mine, theirs Term) (out [9]int) {
	mutex.Lock()
	defer mutex.Unlock()
	assert(a < 100)
	if a < b && min(a, 3, len(out)) >= 1 || mine != theirs {
		out[0]++
	}
	switch {
	case mine == theirs:
		out[1] = max(a, min(1, 2))
	}
	return out
}

func Compare(a, b int) [2]bool { return [2]bool{a > b, a <= b} }
`

// The test fails if the results differ from those of the same code, written out.
const everyKindTest = `package low

import (
	"testing"
)

type counter struct{ calls int }

func (c *counter) Lock()   { c.calls++ }
func (c *counter) Unlock() { c.calls++ }

func TestAll(t *testing.T) {
	for i := range 4 * 4 * 3 {
		a, b, mine, theirs, mutex, want := i%4, i/4%4, Term(i/16), Term(1), new(counter), [9]int{}
		if a < b && a >= 1 || mine != theirs {
			want[0] = 1
		}
		if mine == theirs {
			want[1] = max(a, 1)
		}
		if All(mutex, a, b, mine, theirs) != want || mutex.calls != 2 || Compare(a, b) != [2]bool{a > b, a <= b} {
			t.Fatal(i)
		}
	}
}
`

func TestEachKindOfMutationChangesWhatTheCodeDoesOnlyIfItIsChosen(t *testing.T) {
	o := inModule(t, map[string]string{"low/low.go": everyKind, "low/low_test.go": everyKindTest})
	o.List, o.Race = true, true
	listed := expect(t, o, nil,
		"low All: no lock mutex\tlow/low.go:10", "omit out[0]++", "never mine == theirs", "without && a < b", "without || mine != theirs",
		"<= in a < b", "> in min(a, 3, len(out)) >= 1", ">= in a > b", "< in a <= b", "max for min(a, 3, len(out))", "min for max(a, min(1, 2))",
		">= in mine == theirs", "> in mine != theirs")
	// A list can ask for the lock's mutation without the costly build that --race makes.
	write(t, map[string]string{"list": listed})
	o.List, o.Race, o.Only = false, false, "list"
	expect(t, o, nil, "draws 17 of 17", "17 caught by low")
	if text, _ := os.ReadFile("low/low.go"); string(text) != everyKind {
		t.Errorf("the checkout has changed:\n%s", text)
	}
}

const counting = "package low\n\nvar A, B, C int\n\nfunc Count() {\n\tA++\n\tB++\n\tC++\n}\n"

func TestASurvivorOfAllTestSetsFailsTheRunUntilItIsListed(t *testing.T) {
	slow.Test(t)
	o := inModule(t, map[string]string{
		"low/low.go":        counting,
		"low/low_test.go":   "package low\nimport \"testing\"\nfunc TestA(t *testing.T) { if Count(); A == 0 { t.Fail() } }\nfunc TestNothing(*testing.T) {}",
		"high/high_test.go": "package high\nimport (\"testing\"; \"example.com/m/low\")\nfunc TestAB(t *testing.T) { if low.Count(); low.A*low.B == 0 { panic(0) } }",
	})
	expect(t, o, errSurvivors, "1 caught by low", "1 caught by high", "low Count: omit C++\topen: line 8; 2 tests passed", "66.7 %")

	// These runs resume: they would fail if they built the tests.
	write(t, map[string]string{"high/high_test.go": "no Go", "survivors.txt": "low Count: omit C++\topen: no test reads C\n"})
	expect(t, o, nil, "1 are open", "66.7 %")
	write(t, map[string]string{"survivors.txt": "# A comment.\nlow Count: omit C++\tNothing reads C.\n"})
	expect(t, o, nil, "1 change nothing", "100.0 %")
	write(t, map[string]string{"survivors.txt": "low Count: omit A++\tNothing reads A.\n"})
	expect(t, o, errSurvivors, "Remove from the list, since low TestA catches it: low Count: omit A++")
}

func TestATestThatFailsByChanceCatchesNothing(t *testing.T) {
	slow.Test(t)
	// The test takes its results from a pipe: first the one without a mutation, then the one with it.
	o := inModule(t, map[string]string{
		"low/low.go": "package low\nvar A int\nfunc Count() { A++ }",
		"low/low_test.go": `package low
			import ("os"; "testing")
			func TestByChance(t *testing.T) {
				Count()
				pipe, _ := os.Open("../results")
				result := []byte{0}
				if pipe.Read(result); result[0] == 'F' { t.Fail() }
			}`,
	})
	if err := syscall.Mkfifo("results", 0o600); err != nil {
		t.Fatal(err)
	}
	for results, want := range map[string]error{"F": errSurvivors, ".FF": errSurvivors, ".F..": errSurvivors, ".F.F.": errSurvivors, ".F.FF": nil} {
		pipe, err := os.OpenFile("results", os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		pipe.WriteString(results + "FFFF")
		if err := os.Remove(filepath.Join(o.State, "verdicts.jsonl")); err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
		measured, _ := filepath.Glob(filepath.Join(o.State, "*-TestByChance.json"))
		for _, file := range measured {
			os.Remove(file)
		}
		t.Log(results)
		expect(t, o, want)
		pipe.Close()
	}
}

func TestADrawDependsOnTheSeedAndNotOnLines(t *testing.T) {
	o := inModule(t, map[string]string{"low/low.go": everyKind})
	o.List, o.Sample = true, 5
	names := func() string { return regexp.MustCompile("\t.*").ReplaceAllString(expect(t, o, nil), "") }
	first := names()
	write(t, map[string]string{"low/low.go": "// Moved.\n" + everyKind})
	if again := names(); again != first || strings.Count(first, "\nlow ") != 5 {
		t.Errorf("drawn were\n%s\nand then\n%s", first, again)
	}
	o.Seed++
	if slices.Equal(strings.Split(names(), "\n")[1:], strings.Split(first, "\n")[1:]) {
		t.Errorf("two seeds draw\n%s", first)
	}
}

func TestARunCanBeNarrowedToAChangeOrAList(t *testing.T) {
	o := inModule(t, map[string]string{"low/low.go": counting + "func Other() { A-- }\n", "list": "low Count: omit B++\n"})
	for _, command := range []string{"init", "add .", "-c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -m first"} {
		if _, err := output(t.Context(), "", "git", strings.Fields(command)...); err != nil {
			t.Fatal(err)
		}
	}
	write(t, map[string]string{"low/low.go": counting + "func Other() { B-- }\n", "low/new.go": "package low\nfunc New() { C-- }"})
	o.List, o.Changed = true, "HEAD"
	expect(t, o, nil, "draws 2 of 5", "Other: omit B--", "New: omit C--")
	o.Changed, o.Only = "", "list"
	expect(t, o, nil, "draws 1 of 5", "Count: omit B++")
	write(t, map[string]string{"list": "low Count: omit A++\nlow Count: omit B++\nlow Gone: omit B++\n"})
	if err := o.run(t.Context(), new(strings.Builder)); err == nil {
		t.Error("a list with a mutation that does not exist passes")
	}
}

func TestStartingAProcessOnABusyMachineUsesNoBudget(t *testing.T) {
	quick := test{Cost: cost{11 * time.Millisecond, 400 * time.Millisecond}, start: 10 * time.Millisecond}
	if got := quick.weight(); got != time.Millisecond {
		t.Errorf("a test of 1 ms weighs %v", got)
	}
}

func TestTestsThatHaveCaughtMutationsRunFirstAndTheRestFitsTheBudget(t *testing.T) {
	var tests []*test
	for i, milliseconds := range []int{10, 20, 30, 40, 50, 60, 70, 500} {
		tests = append(tests, &test{Name: string(rune('a' + i)), Cost: cost{Processor: time.Duration(milliseconds) * time.Millisecond}})
	}
	var known catchHistory
	for mutation, name := range map[string]string{"low F: omit A++": "g", "low G: omit A++": "h", "low H: omit A++": "b|f"} {
		known.add(verdict{Mutation: mutation, TestSet: "low", Test: name})
	}
	for mutation, want := range map[string]string{
		"low E: omit A++": "[[a b c] [d] [e]] 3",
		"low F: omit A++": "[[g] [a b c] [d] [e]] 2",
		"low F: omit B++": "[[g] [a b c] [d] [e]] 2",
		"low G: omit A++": "[[a b c] [d] [e]] 3",
		"low H: omit A++": "[[b] [f] [a c] [d] [e] [g]] 1",
	} {
		groups, skipped := groupTests(tests, known.likely(mutation), 200*time.Millisecond)
		var names [][]string
		for _, group := range groups {
			names = append(names, namesOf(group))
		}
		if got := fmt.Sprint(names, skipped); got != want {
			t.Errorf("%s: got %s, want %s", mutation, got, want)
		}
	}
}
