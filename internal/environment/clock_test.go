package environment

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/virtualtime"
	"github.com/driftless-raft/driftless/raft"
)

func TestTheClockOfLeasesIsTheTimeSinceTheMachineStarted(t *testing.T) {
	if before, now, after := bootTime(), SystemClock(true).Now(), bootTime(); now < before || now > after {
		t.Errorf("%d is not from %d to %d", now, before, after)
	}
	begun := time.Now()
	if now := SystemClock(false).Now(); now == 0 || now > raft.Instant(time.Since(begun))+1 {
		t.Errorf("without leases a new clock shows %d", now)
	}
}

func TestAVirtualClockKeepsWhatItHasGainedWhenItsRateChanges(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		clock := NewVirtualClock()
		begun := clock.Now()
		for _, ppm := range []int{500, 0, -100} {
			clock.SetDrift(ppm)
			time.Sleep(1e6 * time.Second)
		}
		if got, want := time.Duration(clock.Now()-begun), (3e6+400)*time.Second; got != want {
			t.Errorf("it has advanced by %v, want %v", got, want)
		}
	})
}
