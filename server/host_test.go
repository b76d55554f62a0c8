package server

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/harness/memnet"
	"github.com/driftless-raft/driftless/internal/platform"
	"github.com/driftless-raft/driftless/internal/protocol"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
)

var hasBootTime = environment.SystemClock(true).CountsSuspendedTime()

func TestOnlyLeasesOnAMachineThatMayBeVirtualDoubtTheClock(t *testing.T) {
	for _, machine := range []platform.Machine{platform.Physical, platform.Virtual, platform.Unknown} {
		for _, leases := range []bool{false, true} {
			w := host{machine: func() platform.Machine { return machine }}
			w.setDefaults(environment.Environment{}, leases)
			if w.clockMayStop != (leases && machine != platform.Physical) || w.clock.CountsSuspendedTime() != (leases && hasBootTime) {
				t.Errorf("%s, leases %t: the clock %+v may stop: %t", machine, leases, w.clock, w.clockMayStop)
			}
		}
	}
}

func TestAHostHasAllRealPartsByDefault(t *testing.T) {
	var w host
	w.setDefaults(environment.Environment{}, true)
	if w.dial == nil || w.disk == nil || w.sharedFileSystem == nil || w.newestClusterVersion != protocol.NewestFeatureLevel {
		t.Errorf("got %+v", w)
	}
}

func TestAServerDialsAndTellsTheTimeInItsEnvironment(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		n := memnet.New()
		config := Config{Directory: "unused", Listener: n.Listen("127.0.0.1:0"), LeaseReads: true}
		environment.Set(&config, environment.Environment{Dialer: n.Dialer("a"), Clock: environment.NewVirtualClock()})
		if err := config.setDefaultsAndCheck(); err != nil {
			t.Fatal(err)
		}
		if _, err := config.host.dial(t.Context(), "127.0.0.1:0"); err != nil { // no real socket has that port
			t.Error(err)
		}
		clock := config.host.clock
		before := clock.Now()
		if time.Sleep(time.Hour); clock.Now()-before != raft.Instant(time.Hour) || !clock.CountsSuspendedTime() {
			t.Errorf("in an hour the clock has advanced by %d ns; it is fit for leases: %t", clock.Now()-before, clock.CountsSuspendedTime())
		}
	})
}
