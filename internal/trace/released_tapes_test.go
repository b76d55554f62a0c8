package trace_test

import (
	"bytes"
	"os"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/checks/released"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/sim"
)

// What is written again as the same bytes was read whole.
func TestTapesAndTracesOfAnEarlierReleaseAreReadWhole(t *testing.T) {
	released.ForEach(t, func(t *testing.T, release string) {
		for _, name := range []string{"played", "whole", "short"} {
			saved := released.Read(t, release+"/"+name+".tape")
			tape, err := trace.ReadTape(bytes.NewReader(saved))
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			var again bytes.Buffer
			if err := tape.Write(&again); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(again.Bytes(), saved) {
				t.Errorf("%s: the tape of %d bytes was read as %+v", name, len(saved), tape)
			}
			if replayed, err := sim.Replay(tape, sim.ReplayOptions{}); err != nil || replayed.Events == 0 {
				t.Errorf("%s: it can't be replayed: %v", name, err)
			}
		}

		saved := released.Read(t, release+"/played.trace")
		var events []trace.Event
		heading, err := trace.ReadLines(bytes.NewReader(saved), func(e *trace.Event) bool {
			events = append(events, *e)
			return true
		})
		if err != nil {
			t.Fatal(err)
		}
		var again bytes.Buffer
		lines := trace.NewLines(&again, heading)
		for i := range events {
			lines.WriteEvent(&events[i])
		}
		if err := lines.Close(); err != nil || !bytes.Equal(again.Bytes(), saved) {
			t.Errorf("the trace was read as %+v with %d events: %v", heading, len(events), err)
		}
	})
}

func TestReleasedTapesWithLaterOptionsAreReplayed(t *testing.T) {
	for _, name := range append(released.All(t, "silence.tape"), released.All(t, "shorter-timeouts.tape")...) {
		tape, err := trace.ReadTape(bytes.NewReader(released.Read(t, name)))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if replayed, err := sim.Replay(tape, sim.ReplayOptions{}); err != nil || replayed.Events == 0 {
			t.Errorf("%s: got the error %v, want a replay with events", name, err)
		}
	}
}

func TestAStoredTapeWithUnfitPeersIsReplayed(t *testing.T) {
	sample, err := os.ReadFile("testdata/unfit-peers.tape")
	if err != nil {
		t.Fatal(err)
	}
	tape, err := trace.ReadTape(bytes.NewReader(sample))
	if err != nil {
		t.Fatal(err)
	}
	if replayed, err := sim.Replay(tape, sim.ReplayOptions{}); err != nil || replayed.Events == 0 || replayed.Options.UnfitPeers == 0 {
		t.Errorf("got the error %v, want a replay with events and unfit peers", err)
	}
}
