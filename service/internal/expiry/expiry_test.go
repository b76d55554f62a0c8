package expiry

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
)

func TestAKeyWithADayToLiveTakesATickAMinuteAndIsNotEarly(t *testing.T) {
	facts, ticks, now := Facts{Applied: 1, Deadline: 24 * time.Hour}, 0, raft.Instant(0)
	for k := NewKeeper(facts, now, 500); facts.Clock < facts.Deadline; {
		tick, wait := k.Next(facts, now)
		if now += raft.Instant(wait); wait == 0 {
			k.Proposed(tick, now, tick.Count)
			facts.Clock, ticks = tick.Clock, ticks+tick.Count
		}
	}
	if want := facts.Deadline + facts.Deadline/2000; ticks >= 1500 || time.Duration(now) < want {
		t.Errorf("got %d ticks in %v, want under 1500 in at least %v", ticks, time.Duration(now), want)
	}
}

func TestANewLeaderCountsOnlyAPartOfTheTimeThatIsLeft(t *testing.T) {
	facts := Facts{Applied: 1, Deadline: 80 * time.Second}
	for passed, want := range map[time.Duration]time.Duration{4 * time.Second: 4 * time.Second, time.Hour: 10 * time.Second} {
		if got, _ := NewKeeper(facts, raft.Instant(passed), 0).Next(facts, raft.Instant(passed)); got.Clock != want {
			t.Errorf("after %v: got %v, want %v", passed, got.Clock, want)
		}
	}
}

func TestRefusedTicksLoseOnlyTheTimeOfTheRefusals(t *testing.T) {
	f := Facts{Applied: 1, Deadline: 80 * time.Second}
	k := NewKeeper(f, 0, 0)
	var tick Tick
	for _, at := range []time.Duration{0, 10 * time.Second, 20 * time.Second, 30 * time.Second} {
		tick, _ = k.Next(f, raft.Instant(at))
		k.Proposed(tick, raft.Instant(at), map[time.Duration]int{0: 1}[at])
	}
	if want := 10*time.Second + gathering; tick.Clock != want {
		t.Errorf("got %v, want %v", tick.Clock, want)
	}
}

func TestRoundsOutpaceAnyWriters(t *testing.T) {
	for _, added := range []int{100, 4000, 4096, 5000, 100_000, 500_000} { // overdue keys for each round
		f := Facts{Applied: 1, Clock: time.Second, Deadline: 1, Keys: added}
		k, rounds := NewKeeper(f, 0, 0), 0
		for ; f.Keys > 0 && rounds < 100; rounds++ {
			tick, _ := k.Next(f, 0)
			k.Proposed(tick, 0, tick.Count)
			f.Keys += added - tick.Count*protocol.DeletionsPerTick
		}
		if rounds > 30 {
			t.Errorf("with %d more keys in each: got %d rounds until none is left, want at most 30", added, rounds)
		}
	}
}

func TestRoundsStayShortWithoutWriters(t *testing.T) {
	f := Facts{Applied: 1, Clock: time.Second, Deadline: 1, Keys: 1_000_000}
	for k := NewKeeper(f, 0, 0); f.Keys > 0; {
		tick, _ := k.Next(f, 0)
		k.Proposed(tick, 0, tick.Count)
		if f.Keys -= tick.Count * protocol.DeletionsPerTick; tick.Count > gentleTicks {
			t.Fatalf("got %d ticks at once, want at most %d", tick.Count, gentleTicks)
		}
	}
}
