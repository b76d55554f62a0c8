package simulate

import (
	"bufio"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/sim"
)

func TestAnExplanationCountsTheReplayedInputs(t *testing.T) {
	var out strings.Builder
	(&ExplainResult{Replayed: 7}).WriteText(&out)
	if got, want := out.String(), "All 7 inputs were replayed"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}

func TestAReplaySaysWhereReadsWereNotChecked(t *testing.T) {
	var out strings.Builder
	(&ReplayResult{Specified: new(uint64(9)), withoutReads: 3}).writeSpecification(&out)
	if got, want := out.String(), "reads are not checked in the last 3 events"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}

func TestTheLineOfAFailedSeedNamesTheRule(t *testing.T) {
	var out strings.Builder
	buffered := bufio.NewWriter(&out)
	new(SimCommand).writeSeed(buffered, &sim.Result{Seed: 7, Failure: &sim.Failure{Rule: "durability"}})
	if err := buffered.Flush(); err != nil {
		t.Fatal(err)
	}
	if got, want := out.String(), "seed 7  durability"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}

func TestTheReportOfASweepNamesTheFailedSeed(t *testing.T) {
	var out strings.Builder
	report := SimReport{Failed: 1, Seed: new(uint64(7)), Rule: "durability", simFailure: new(simFailure)}
	report.WriteText(&out, new(sim.Summary), false)
	if got, want := out.String(), "seed 7 breaks durability"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}

func TestTheCurveDrawsTheNewStatesOfEachInterval(t *testing.T) {
	var out strings.Builder
	(&coverageCurve{points: []curvePoint{{States: 8}, {States: 12}, {States: 12}}}).WriteText(&out)
	if got, want := out.String(), "█▅▁"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}

func TestAnExplorationNamesTheLimitThatEndedIt(t *testing.T) {
	var out strings.Builder
	(&exploreResult{Limit: "memory"}).WriteText(&out)
	if got, want := out.String(), "ended by the limit of memory"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}

func TestAnExplorationNamesTheBrokenRule(t *testing.T) {
	var out strings.Builder
	(&exploreResult{Violations: 1, Rule: "durability"}).WriteText(&out)
	if got, want := out.String(), "durability is BROKEN"; !strings.Contains(got, want) {
		t.Errorf("got %q, want it to contain %q", got, want)
	}
}

func TestAnExplorationWithoutAViolationEndsWithItsFigures(t *testing.T) {
	var out strings.Builder
	(&exploreResult{Core: "abc"}).WriteText(&out)
	if got, want := out.String(), "core abc\n"; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want it to end with %q", got, want)
	}
}
