package server

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/raft"
)

func TestTheClockOfLeasesIsTheTimeSinceTheMachineStarted(t *testing.T) {
	if before, now, after := bootTime(), newClock(true).Now(), bootTime(); now < before || now > after {
		t.Errorf("%d is not from %d to %d", now, before, after)
	}
	begun := time.Now()
	if now := newClock(false).Now(); now == 0 || now > raft.Instant(time.Since(begun))+1 {
		t.Errorf("without leases a new clock shows %d", now)
	}
}
