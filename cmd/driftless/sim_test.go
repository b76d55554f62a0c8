package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/cmd/driftless/internal/cli"
	"github.com/driftless-raft/driftless/cmd/driftless/internal/simulate"
)

// runSim is the JSON object that a command prints.
func runSim(t *testing.T, line string) *simulate.SimReport {
	t.Helper()
	code, out, err := command(t, line)
	var r simulate.SimReport
	if failure := json.Unmarshal([]byte(out), &r); failure != nil || code != cli.ExitOK {
		t.Fatalf("driftless %s: exit code %d, %v in %q, stderr %q", line, code, failure, out, err)
	}
	return &r
}

func TestTheReportCountsFaultsChecksAndRareEvents(t *testing.T) {
	r := runSim(t, "sim --seeds 1-20 --json")
	if r.Faults["lost_messages"] == 0 || r.Faults["crashes"] == 0 || r.Faults["elections"] != 0 {
		t.Errorf("faults: %v", r.Faults)
	}
	if r.Checks["election-safety"] != r.Elections || r.Checks["scan-log-matching"] != r.Scans || r.Scans == 0 {
		t.Errorf("%d elections, %d scans, checks: %v", r.Elections, r.Scans, r.Checks)
	}
	common := r.Sometimes["old_term_committed_indirectly"]
	if common.Seeds == 0 || common.First == nil || common.Count < common.Seeds || common.SeedsEach < 1 {
		t.Errorf("rare events: %v", r.Sometimes)
	}
	for _, name := range r.SometimesMissing {
		if rare, listed := r.Sometimes[name]; !listed || rare.Seeds != 0 {
			t.Errorf("%s is missing, but: %+v", name, rare)
		}
	}
	if r.IdleSpeedup < 100 || r.ClusterDays*24*3600 < r.SimulatedSeconds*0.99 {
		t.Errorf("an idle cluster is %f times as fast as real time, %f s are %f days", r.IdleSpeedup, r.SimulatedSeconds, r.ClusterDays)
	}
}

func TestASweepForATimeEndsByItselfWithACurve(t *testing.T) {
	start := time.Now()
	r := runSim(t, "sim --seeds 7 --for 1s --json")
	if passed := time.Since(start); passed < time.Second || passed > 30*time.Second {
		t.Errorf("1 s took %v", passed)
	}
	if r.Interrupted || r.Seeds < 2 || len(r.Curve) < 2 {
		t.Fatalf("%d seeds, interrupted: %v, curve %v", r.Seeds, r.Interrupted, r.Curve)
	}
	for i := range r.Curve[1:] {
		if a, b := r.Curve[i], r.Curve[i+1]; a.Seconds > b.Seconds || a.Seeds > b.Seeds || a.States > b.States {
			t.Errorf("the curve falls from %+v to %+v", a, b)
		}
	}
	if last := r.Curve[len(r.Curve)-1]; last.Seeds != r.Seeds || last.States == 0 {
		t.Errorf("the curve ends with %+v after %d seeds", last, r.Seeds)
	}
}

func TestJSONIsAllThatIsPrintedAlsoWithAllDetails(t *testing.T) {
	if _, out, _ := command(t, "sim --seeds 1-3 --json --verbose"); strings.Count(out, "\n") != 1 || !json.Valid([]byte(out)) {
		t.Errorf("printed %.200q", out)
	}
}

func TestTheSummaryOfASweepIsShortAndRepeatable(t *testing.T) {
	_, first, _ := command(t, "sim --seeds 1-3")
	_, second, _ := command(t, "sim --seeds 1-3")
	if first != second || !strings.HasPrefix(first, "3 seeds: all invariants held") || strings.Count(first, "\n") > 7 {
		t.Errorf("got\n%s\nand\n%s\nwant the same few lines twice", first, second)
	}
}

func TestVerboseAddsTheCountersUnderPlainNames(t *testing.T) {
	_, got, _ := command(t, "sim --seeds 1-3 --verbose")
	for _, want := range []string{"HealQuorumOnly=", "staggered stalls", "faulty disk reads", "rare events occurred", "a CPU second"} {
		if !strings.Contains(got, want) {
			t.Errorf("got\n%s\nwant %q in it", got, want)
		}
	}
}
