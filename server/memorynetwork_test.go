package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/driftless-raft/driftless/internal/memnet"
	"github.com/driftless-raft/driftless/raft"
)

func TestAServerOnANetworkInMemoryDialsThereAndHasTheTestsTime(t *testing.T) {
	virtualTime(t)
	synctest.Test(t, func(t *testing.T) {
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
