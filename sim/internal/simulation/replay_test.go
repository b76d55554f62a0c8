package simulation

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/journaltest"
	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

func TestAReplayEndsWhereItShouldAndShowsAllServers(t *testing.T) {
	options := options.FromSeed(5, 3)
	var sim Simulation
	recording := decisions.Random(5)
	recording.Record = true
	whole := sim.Run(5, &options, recording)
	tape := whole.Tape()
	tape.Choices = sim.Decisions.Choices
	r, err := Replay(&tape, ReplayOptions{UntilEvent: 500})
	if err != nil || !r.Halted || r.Events != 500 || r.Failure != nil || len(r.Servers) != sim.Count {
		t.Errorf("halted %v after %d events with %d servers, %v", r.Halted, r.Events, len(r.Servers), err)
	}
	last := uint64(0)
	r, err = Replay(&tape, ReplayOptions{UntilTime: 2_000_000_000, Tell: func(e *trace.Event) { last = e.At }})
	if err != nil || !r.Halted || last > 2_000_000_000 || last < 1_000_000_000 {
		t.Errorf("halted %v, the last event at %d, %v", r.Halted, last, err)
	}
	r, err = Replay(&tape, ReplayOptions{})
	if err != nil || r.Halted || r.Hash != whole.Hash {
		t.Errorf("hash %016x, replayed %016x, %v", whole.Hash, r.Hash, err)
	}
}

func TestAReplayRejectsInvalidOptions(t *testing.T) {
	o := options.FromSeed(1, 3)
	whole := func(more ...trace.Option) *trace.Tape { return &trace.Tape{Options: append(o.Listed(), more...)} }
	if _, err := options.Parse(whole().Options); err != nil {
		t.Fatal(err)
	}
	for _, o := range []trace.Option{
		{Name: "Weather", Value: "1"},
		{Name: "Nodes", Value: "many"},
		{Name: "Nodes", Value: "300"},
		{Name: "Nodes", Value: "0"},
		{Name: "Store", Value: "paper"},
		{Name: "LeaseReads", Value: "perhaps"},
		{Name: "Clients", Value: "0"},
		{Name: "StoreEntries", Value: "4000000000"},
		{Name: "DelayMin", Value: "18446744073709551615"},
		{Name: "OperatorEvery", Value: "1000"},
		{Name: "FaultLength", Value: "18446744073709551615"},
		{Name: "CommandMax", Value: "4000000000"},
		{Name: "MaxMessageBytes", Value: "4000000000"},
	} {
		if _, err := Replay(whole(o), ReplayOptions{}); err == nil {
			t.Errorf("%s=%s was taken", o.Name, o.Value)
		}
	}
}

// journalFor returns a value for ReplayOptions.Journal that gives a journal only to the server with the given ID.
func journalFor(id raft.ID, j *trace.Journal) func(raft.ID) *trace.Journal {
	return func(of raft.ID) *trace.Journal {
		if of == id {
			return j
		}
		return nil
	}
}

// tapeOf runs a seed with three nodes and returns its tape.
func tapeOf(sim *Simulation, seed uint64) *trace.Tape {
	options := options.FromSeed(seed, 3)
	recording := decisions.Random(seed)
	recording.Record = true
	whole := sim.Run(seed, &options, recording)
	tape := whole.Tape()
	tape.Choices = sim.Decisions.Choices
	return &tape
}

func TestReplayingAJournalReproducesTheNodesState(t *testing.T) {
	for _, seed := range []uint64{1, 2, 6} {
		var sim Simulation
		tape := tapeOf(&sim, seed)
		var file bytes.Buffer
		j := trace.NewJournal(&file, "test")
		if r, err := Replay(tape, ReplayOptions{Journal: journalFor(1, j)}); err != nil || r.Hash != tape.Hash {
			t.Fatalf("with a journal the hash is %016x, without %016x, %v", r.Hash, tape.Hash, err)
		}
		if err := j.Close(); err != nil {
			t.Fatal(err)
		}
		r, err := trace.ReplayJournal(&file, nil)
		if err != nil || r.Inputs < 100 || r.Segments < 2 || r.Cut {
			t.Errorf("seed %d: %d inputs in %d segments, %v", seed, r.Inputs, r.Segments, err)
		}
		if node := sim.Servers[0].Driver.Node(); r.Node.Term() != node.Term() || r.Node.Commit() != node.Commit() {
			t.Errorf("seed %d: the journal ends in term %d with %d committed, the run in %d with %d", seed,
				r.Node.Term(), r.Node.Commit(), node.Term(), node.Commit())
		}
	}
}

func TestJournalsRecordEveryRestart(t *testing.T) {
	create, finish := journaltest.Files(t)
	lives := map[uint32]int{}
	_, err := Replay(tapeOf(&Simulation{}, 1), ReplayOptions{
		Journal: create,
		Tell: func(e *trace.Event) {
			if e.Kind == trace.Start {
				lives[e.Server]++
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	names := finish()
	up := map[uint32]bool{}
	starts := 0
	inputs, err := trace.Merge(names, func(e *trace.Event) {
		switch {
		case e.Kind == trace.Start:
			lives[e.Server]--
			starts++
		case !up[e.Server]:
			t.Errorf("server %d is down at %v", e.Server, e)
		}
		up[e.Server] = e.Kind != trace.Crash
	})
	if err != nil || inputs < 100 || starts < 10 {
		t.Errorf("%d inputs, %d starts, %v", inputs, starts, err)
	}
	if !slices.Contains(slices.Collect(maps.Values(up)), true) {
		t.Error("where the recording ends all servers are down")
	}
	for server, missing := range lives {
		if missing != 0 {
			t.Errorf("of server %d %d lives are missing", server, missing)
		}
	}
}
