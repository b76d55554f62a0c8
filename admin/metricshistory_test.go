package admin

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/ops/clusterview"
)

func TestTheHistoryKeepsAnHourAndTheWorstOfEachPeriod(t *testing.T) {
	var h metricsHistory
	const hour = 3600
	for second := int64(0); second < 2*hour; second += 2 {
		v := &clusterHealth{Level: clusterview.Healthy, Summary: "in order"}
		if second == hour+2 {
			v = &clusterHealth{Level: clusterview.Failing, Summary: "no leader"}
		}
		r := &counterSample{at: time.Unix(second, 0), commit: 1 + 50*uint64(second)}
		r.fsyncs.Counts[40], r.fsyncs.Counts[80] = 1000*uint64(second), uint64(second)
		h.add(r, v)
	}
	if len(h.periods) != periodsMax || len(h.readings) > 6 {
		t.Fatalf("it keeps %d periods and %d readings", len(h.periods), len(h.readings))
	}
	first, second := h.periods[0], h.periods[1]
	if first.At.Unix() != hour || first.Level != clusterview.Failing || first.Summary != "no leader" || second.Level != clusterview.Healthy || second.Summary != "" {
		t.Errorf("it begins with %+v and %+v", first, second)
	}
	if *second.Rate != 50 || *second.FsyncMs != 1000.0/1024 || second.CommitMs != nil {
		t.Errorf("the rate is %v, fsyncs take %v ms, and commits %v", *second.Rate, *second.FsyncMs, second.CommitMs)
	}
}

func TestAnElectionIsNoBurstOfCommits(t *testing.T) {
	var h metricsHistory
	for i, commit := range []uint64{0, 0, 1_000_000, 1_000_000, 0} {
		h.add(&counterSample{at: time.Unix(2*int64(i), 0), commit: commit}, &clusterHealth{Level: clusterview.Healthy})
		if rate := h.periods[0].Rate; rate != nil && *rate != 0 {
			t.Errorf("reading %d gives a rate of %v", i, *rate)
		}
	}
}

func TestTheElectionAfterALostMajorityDoesNotHideIt(t *testing.T) {
	var h metricsHistory
	silent := []serverView{{State: clusterview.Silent}, {State: clusterview.Silent}}
	h.add(&counterSample{at: time.Unix(0, 0)}, &clusterHealth{Level: clusterview.Failing, Summary: "no majority", Servers: silent})
	h.add(&counterSample{at: time.Unix(2, 0)}, &clusterHealth{Level: clusterview.Failing, Summary: "no leader", Servers: silent[1:]})
	if got, want := h.periods[0].Summary, "no majority"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
