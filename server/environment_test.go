package server

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/platform"
)

func TestOnlyLeasesOnAMachineThatMayBeVirtualDoubtTheClock(t *testing.T) {
	for _, machine := range []platform.Machine{platform.Physical, platform.Virtual, platform.Unknown} {
		for _, leases := range []bool{false, true} {
			w := environment{machine: func() platform.Machine { return machine }}
			w.complete(leases)
			if w.clockMayStop != (leases && machine != platform.Physical) || w.clock.CountsSuspendedTime() != (leases && hasBootTime) {
				t.Errorf("%s, leases %t: the clock %+v may stop: %t", machine, leases, w.clock, w.clockMayStop)
			}
		}
	}
}

func TestAnEnvironmentHasAllRealPartsByDefault(t *testing.T) {
	var w environment
	w.complete(true)
	if w.dial == nil || w.disk == nil || w.sharedFileSystem == nil || w.release != newestRelease {
		t.Errorf("got %+v", w)
	}
}
