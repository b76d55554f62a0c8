package expiry

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

func TestAKeyWithADayToLiveTakesFewTicksAndIsNotEarly(t *testing.T) {
	facts, ticks, now := Facts{Applied: 1, Deadline: 24 * time.Hour}, 0, raft.Instant(0)
	for k := NewKeeper(facts, now, 500); facts.Clock < facts.Deadline; {
		tick, wait := k.Next(facts, now)
		if now += raft.Instant(wait); wait == 0 {
			k.Proposed(tick, now, true)
			facts.Clock, ticks = tick.Clock, ticks+1
		}
	}
	if want := facts.Deadline + facts.Deadline/2000; ticks >= 100 || time.Duration(now) < want {
		t.Errorf("got %d ticks in %v, want under 100 in at least %v", ticks, time.Duration(now), want)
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
		k.Proposed(tick, raft.Instant(at), at == 0)
	}
	if want := 10*time.Second + gathering; tick.Clock != want {
		t.Errorf("got %v, want %v", tick.Clock, want)
	}
}
