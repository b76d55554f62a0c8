package server

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/memnet"
	"github.com/driftless-raft/driftless/internal/platform"
	"github.com/driftless-raft/driftless/raft"
)

func TestOnlyLeasesOnAMachineThatMayBeVirtualDoubtTheClock(t *testing.T) {
	for _, machine := range []platform.Machine{platform.Physical, platform.Virtual, platform.Unknown} {
		for _, leases := range []bool{false, true} {
			w := environment{machine: func() platform.Machine { return machine }}
			w.setDefaults(leases)
			if w.clockMayStop != (leases && machine != platform.Physical) || w.clock.CountsSuspendedTime() != (leases && hasBootTime) {
				t.Errorf("%s, leases %t: the clock %+v may stop: %t", machine, leases, w.clock, w.clockMayStop)
			}
		}
	}
}

func TestAnEnvironmentHasAllRealPartsByDefault(t *testing.T) {
	var w environment
	w.setDefaults(true)
	if w.dial == nil || w.disk == nil || w.sharedFileSystem == nil || w.newestClusterVersion != newestClusterVersion {
		t.Errorf("got %+v", w)
	}
}

func TestOnlyAServerThatListensInMemoryDialsThereInVirtualTime(t *testing.T) {
	pipes := memnet.New()
	listener := pipes.Listen("a:1")
	defer listener.Close()
	inMemory, outside, ownDial := Config{Listener: listener}, Config{}, Config{Listener: listener}
	ownDial.environment.dial = func(context.Context, string) (net.Conn, error) { return nil, errRefused }
	for c, want := range map[*Config]bool{&inMemory: true, &outside: false, &ownDial: false} {
		c.Directory = "data"
		err := c.setDefaultsAndCheck()
		if _, virtual := c.environment.clock.(virtualClock); err != nil || virtual != want {
			t.Fatalf("with the listener %v the clock is %T (%v)", c.Listener, c.environment.clock, err)
		}
	}
	if _, err := ownDial.environment.dial(t.Context(), "127.0.0.1:0"); !errors.Is(err, errRefused) || pipes.Dials("127.0.0.1:0") != 0 {
		t.Errorf("a dialer that was given is replaced: %v", err)
	}
	if _, err := inMemory.environment.dial(t.Context(), "127.0.0.1:0"); err == nil || pipes.Dials("127.0.0.1:0") != 1 {
		t.Errorf("the network was dialled %d times (%v)", pipes.Dials("127.0.0.1:0"), err)
	}
}

func TestAServerOnANetworkInMemoryDialsThereAndHasTheTestsTime(t *testing.T) {
	runInVirtualTime(t, func(t *testing.T) {
		n := memnet.New()
		config := Config{Directory: "unused", Listener: n.Listen("127.0.0.1:0"), LeaseReads: true}
		if err := config.setDefaultsAndCheck(); err != nil {
			t.Fatal(err)
		}
		if _, err := config.environment.dial(t.Context(), "127.0.0.1:0"); err != nil { // no real socket has that port
			t.Error(err)
		}
		clock := config.environment.clock
		before := clock.Now()
		if time.Sleep(time.Hour); clock.Now()-before != raft.Instant(time.Hour) || !clock.CountsSuspendedTime() {
			t.Errorf("in an hour the clock has advanced by %d ns; it is fit for leases: %t", clock.Now()-before, clock.CountsSuspendedTime())
		}
	})
}
