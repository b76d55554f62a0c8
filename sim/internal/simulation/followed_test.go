package simulation

import (
	"flag"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/journaltest"
	"github.com/driftless-raft/driftless/internal/sim/refinement"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

var followedSeeds = flag.Uint64("followed", 6, "the number of runs whose journals are checked against the specification")

// journalsOf runs a seed with a journal for each server, and returns the names of the journal files.
func journalsOf(t *testing.T, seed uint64) []string {
	t.Helper()
	create, finish := journaltest.Files(t)
	if _, err := Replay(tapeOf(new(Simulation), seed), ReplayOptions{Journal: create}); err != nil {
		t.Fatal(err)
	}
	return finish()
}

func TestTheJournalsOfARunFollowTheSpecification(t *testing.T) {
	skipShort(t)
	var whole, inputs uint64
	for seed := uint64(1); seed <= *followedSeeds; seed++ {
		v, err := refinement.CheckJournals(journalsOf(t, seed))
		if err != nil || v.Refused != "" {
			t.Errorf("seed %d: %+v, %v", seed, v, err)
		}
		if inputs += v.Explained; v.Incomplete == "" && v.WithoutReads == 0 {
			whole++
		} else {
			t.Logf("seed %d: %+v", seed, v)
		}
	}
	t.Logf("%d inputs; %d of %d runs were followed to their end", inputs, whole, *followedSeeds)
	if whole < *followedSeeds {
		t.Error("not all were followed to their end")
	}
}

func TestTheLemmasHoldInARun(t *testing.T) {
	o := options.FromSeed(1, 3)
	o.Spec = true
	o.Lemmas = true
	if r := Run(1, o); r.Failure != nil {
		t.Errorf("%s: %s", r.Failure.Rule, r.Failure.What)
	}
}
