package refinement_test

import (
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/checks/released"
	"github.com/driftless-raft/driftless/internal/harness/journaltest"
	"github.com/driftless-raft/driftless/internal/sim/refinement"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim"
)

// journals returns the journals of a simulated run of three servers. Without choices it has no faults and no reads.
func journals(t *testing.T, choices ...uint64) []string {
	t.Helper()
	options := sim.OptionsFromSeed(1, 3)
	options.Reads = 500_000
	tape := trace.Tape{Options: options.Listed(), Choices: choices}
	create, finish := journaltest.Files(t)
	if _, err := sim.Replay(&tape, sim.ReplayOptions{Journal: create}); err != nil {
		t.Fatal(err)
	}
	return finish()
}

func TestWithoutAServersJournalTheVerdictIsIncomplete(t *testing.T) {
	v, err := refinement.CheckJournals(journals(t)[1:])
	if err != nil || v.Refused != "" || !strings.Contains(v.Incomplete, "no recording of server 1 shows") {
		t.Errorf("%+v, %v", v, err)
	}
}

// A journal replays only on a core that does the same, so the faults are put into the replayed effects.
func TestARecordedFaultIsRefused(t *testing.T) {
	files := journals(t)
	for early, want := range map[raft.MessageKind]string{raft.VoteReply: "GrantVote", raft.AppendReply: "not durable"} {
		v := refinement.CheckAlteredJournals(files, func(out *raft.Effects) {
			for n := range out.Messages[:out.Count] {
				if m := &out.Messages[n]; m.Kind == early {
					m.After = 0
				}
			}
		})
		if !strings.Contains(v.Refused, want) {
			t.Errorf("it should be refused with %q: %+v", want, v)
		}
	}
}

func TestAStartBehindWhatWasDurableIsRefused(t *testing.T) {
	files := journals(t)
	v, err := refinement.CheckJournals(append(files, files[2]))
	if err != nil || !strings.Contains(v.Refused, "server 3 starts in term 0") {
		t.Errorf("%+v, %v", v, err)
	}
}

func TestAReadThatWaitsForAnEarlierRoundIsRefused(t *testing.T) {
	random, choices := rand.NewPCG(1, 0), make([]uint64, 50_000)
	for n := range choices {
		choices[n] = random.Uint64()
	}
	files := journals(t, choices...)
	if v, err := refinement.CheckJournals(files); err != nil || v.Refused != "" {
		t.Fatalf("without the fault: got %+v, %v, want no refusal", v, err)
	}
	for where, asked := range map[string]bool{"leader": false, "follower": true} {
		v := refinement.CheckAlteredJournals(files, func(out *raft.Effects) {
			if out.Point.Round > 0 && out.Point.Asked == asked {
				out.Point.Round--
			}
		})
		if want := "no round of heartbeats that began after"; !strings.Contains(v.Refused, want) {
			t.Errorf("at a %s: got %+v, want a refusal with %q", where, v, want)
		}
	}
}

func TestWithoutARecordedRoundAllButReadsIsStillChecked(t *testing.T) {
	v := refinement.CheckAlteredJournals(journals(t), func(out *raft.Effects) {
		for n := range out.Messages[:out.Count] {
			if m := &out.Messages[n]; m.Kind == raft.Heartbeat {
				m.Round = min(m.Round, 2)
			}
		}
	})
	if v.Refused != "" || v.Incomplete != "" || v.WithoutReads == 0 {
		t.Errorf("got %+v, want all inputs explained, some without reads", v)
	}
}

// Both recordings have a gap, at which the check ends.
func TestJournalsOfEarlierReleasesFollowTheSpecification(t *testing.T) {
	if raft.MaxMembers < 16 {
		t.Skip("it takes the capacities of servers: go test without -tags driftless_board")
	}
	for release, want := range map[string]uint64{"0.6.0": 144, "0.7.0": 68} {
		files, err := filepath.Glob(filepath.Join(released.Unpack(t, release+"/journals"), "node*", "*"))
		if err != nil {
			t.Fatal(err)
		}
		if v, err := refinement.CheckJournals(files); err != nil || v.Refused != "" || v.Explained != want {
			t.Errorf("%s: got %+v, %v, want %d inputs explained", release, v, err, want)
		}
	}
}
