package refinement_test

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/journaltest"
	"github.com/driftless-raft/driftless/internal/refinement"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim"
	"github.com/driftless-raft/driftless/trace"
)

// journals returns the journals of a simulated run of three servers without faults.
func journals(t *testing.T) []string {
	t.Helper()
	options := sim.OptionsFromSeed(1, 3)
	tape := trace.Tape{Options: options.Listed()}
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
