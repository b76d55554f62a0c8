package pace

import (
	"testing"
	"time"
)

func TestAMeterNeedsEvidenceToChangeItsVerdict(t *testing.T) {
	const slow = 200 * time.Millisecond
	for _, c := range []struct {
		name, operations string
		later, want      time.Duration
		pending          bool
	}{
		{name: "one outlier", operations: "ffsf"},
		{name: "three slow ones", operations: "sss", want: slow},
		{name: "two fast ones after them", operations: "sssff", want: slow},
		{name: "three fast ones after them", operations: "sssfff"},
		{name: "long ago", operations: "sss", later: time.Hour},
		{name: "one that never ends", pending: true, later: time.Hour, want: time.Hour},
	} {
		m, now := Meter{Memory: time.Minute}, time.Unix(1, 0)
		for _, kind := range c.operations {
			m.Add(now, map[rune]time.Duration{'s': slow, 'f': time.Millisecond}[kind])
		}
		if c.pending {
			m.Begin(now)
		}
		if got := m.Slowness(now.Add(c.later)); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestARateFollowsAChange(t *testing.T) {
	var r Rate
	r.Add(1_000_000, time.Second)
	for range 100 {
		r.Add(10, 100*time.Millisecond)
	}
	if got := r.ItemsIn(time.Second, 1000); got != 100 {
		t.Errorf("got %d items a second, want 100", got)
	}
}
