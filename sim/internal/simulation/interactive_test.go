package simulation

import (
	"bytes"
	"slices"
	"testing"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// playable returns options with no faults and no operator, so that only the player disturbs the cluster.
func playable() options.Options {
	o := options.ForScenarios(options.QueueStore)
	o.Nodes = 3
	o.Spares = 2
	o.Clients = 4
	o.Sessions = 8
	o.RequestTimeout = o.ElectionTimeout
	o.ClientEvery = o.ElectionTimeout / 4
	o.BatchMax = 1
	o.CommandMax = 8
	o.FaultEvery = 1 << 50
	o.FaultLength = o.ElectionTimeout
	o.OperatorEvery = 1 << 50
	o.ClockErrorPPM = 100_000
	o.CheckHistories = true
	o.ScanStores = true
	o.Spec = true
	return o
}

func TestAReplayOfAnInteractiveRunHasTheSameHash(t *testing.T) {
	skipShort(t)
	for seed := uint64(1); seed <= 50; seed++ {
		s := Play(seed, playable(), func(*trace.Event) {})
		player := decisions.Random(seed)
		for range 3000 {
			if s.Failure() != nil {
				t.Fatalf("seed %d breaks %s: %s", seed, s.Failure().Rule, s.Failure().What)
			}
			if player.Draw(40) != 0 {
				s.Wait()
				continue
			}
			move := moves[player.Between(firstPlayerMove, uint64(len(moves))-1)]
			at := s.Now() + player.Draw(s.Due()-s.Now()+1)
			what := player.Draw(5)
			if flights := s.InFlight(nil); len(flights) > 0 && slices.Contains([]string{"lose", "delay", "repeat"}, move.name) {
				what = flights[player.Draw(uint64(len(flights)))].Number
			}
			if err := s.Do(at, move.name, what, player.Draw(5)); err != nil {
				t.Fatal(err)
			}
		}
		var file bytes.Buffer
		if err := s.Tape().Write(&file); err != nil {
			t.Fatal(err)
		}
		tape, err := trace.ReadTape(&file)
		if err != nil {
			t.Fatal(err)
		}
		replayed, err := Replay(tape, ReplayOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if r := s.Result(); replayed.Hash != r.Hash || replayed.Events != r.Events || r.Hash != tape.Hash {
			t.Errorf("seed %d: hash %016x after %d events, replayed %016x after %d",
				seed, r.Hash, r.Events, replayed.Hash, replayed.Events)
		}
	}
}

func TestAViolationInTheLastReplayedEventIsReported(t *testing.T) {
	s := Play(1, playable(), func(*trace.Event) {})
	for s.Events() < 300 {
		s.Wait()
	}
	const last = 200
	sim := &Simulation{halt: &stopReplay{ReplayOptions: ReplayOptions{UntilEvent: last}}}
	sim.Emit = func(e *trace.Event) {
		if e.Step == last {
			sim.Fail("planted", "so that there is something to find")
		}
	}
	if r := sim.Run(s.seed, &s.options, decisions.Recorded(s.Tape().Choices)); r.Failure == nil || r.Failure.Rule != "planted" {
		t.Errorf("after %d events the replay came to %+v", r.Events, r.Failure)
	}
}

func TestAPlayerCanWipeADiskAnyNumberOfTimes(t *testing.T) {
	s := Play(1, playable(), func(*trace.Event) {})
	for range 100 {
		for _, name := range []string{"wipe", "start"} {
			if err := s.Do(s.Now(), name, 4); err != nil {
				t.Fatal(err)
			}
		}
		for range 20 {
			s.Wait()
		}
	}
	if f := s.Failure(); f != nil {
		t.Errorf("%s: %s", f.Rule, f.What)
	}
}
