package server

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/problems"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
)

// isolateSlowLeader makes server 1 the leader, has it serve a lease read, and then slows its clock and cuts it off.
func (c *testCluster) isolateSlowLeader(ctx context.Context, config *Config, ppm int) error {
	s, clock := c.at(1), environment.NewVirtualClock()
	s.crash()
	s.configure(config).host.clock = clock
	if err := s.run(config); err != nil {
		return err
	}
	c.makeLeader(ctx, s)
	if err := errors.Join(c.proposeFor(ctx, time.Second), s.server.Read(ctx, raft.Lease, func() {})); err != nil {
		return err
	}
	for stamp := s.lastHeartbeat(ctx); s.lastHeartbeat(ctx) == stamp; { // so that the lease is as long as it can be
		time.Sleep(unit / 10)
	}
	time.Sleep(unit / 10)
	clock.SetDrift(-ppm)
	return errors.Join(c.Cut(1, 2), c.Cut(1, 3), c.Cut(2, 1), c.Cut(3, 1))
}

// lastHeartbeat returns when server 2 has last heard from this server.
func (s *testServer) lastHeartbeat(ctx context.Context) (at time.Time) {
	_ = s.cluster.at(2).server.inLoop(ctx, func(m *mainLoop) { at = m.leaders.lastContact[s.member().ID] })
	return at
}

// servesLeaseRead reports whether a lease read succeeds within an election timeout.
func (s *testServer) servesLeaseRead(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, s.server.config.ElectionTimeout)
	defer cancel()
	return s.server.Read(ctx, raft.Lease, func() {}) == nil
}

func TestALeaseEndsBeforeSlewedVotersMayVote(t *testing.T) {
	const byTheTick = 100_000
	withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
		if err := c.isolateSlowLeader(ctx, &Config{}, byTheTick); err != nil {
			return err
		}
		s := c.at(1)
		if !s.servesLeaseRead(ctx) {
			return errors.New("the leader has no lease")
		}
		protected := (s.server.config.ElectionTimeout - s.server.config.Heartbeat) * 1_000_000 / (1_000_000 + byTheTick)
		if time.Sleep(protected); s.servesLeaseRead(ctx) {
			return fmt.Errorf("the lease lasts after %v, when voters with fast clocks may vote", protected)
		}
		return nil
	})
}

func TestALeaderWhoseClockMayStopServesNoStaleReadUnlessItIsTrusted(t *testing.T) {
	for _, trusted := range []bool{false, true} {
		withCluster(t, 3, func(ctx context.Context, c *testCluster) error {
			config := &Config{TrustVMClock: trusted, host: host{clockMayStop: true}}
			if err := c.isolateSlowLeader(ctx, config, 1_000_000); err != nil {
				return err
			}
			for written := false; !written; time.Sleep(unit) {
				for _, other := range c.servers[1:] {
					_, err := other.server.Propose(ctx, []byte{1})
					written = written || err == nil
				}
			}
			if stale := c.at(1).servesLeaseRead(ctx); stale != trusted {
				return fmt.Errorf("TrustVMClock is %v; the deposed leader serves a read: %v", trusted, stale)
			}
			return nil
		})
	}
}

func TestAServerWarnsOfAClockAndAFileSystemThatItCannotRelyOn(t *testing.T) {
	fixtures.WithTimeline(t, func(l *fixtures.Timeline) {
		warn := func(leases, mayStop, trusted bool, fileSystem string) {
			c := Config{Directory: "data", problems: problems.New(l.Logger()), LeaseReads: leases, TrustVMClock: trusted}
			c.host.clockMayStop = mayStop
			c.host.sharedFileSystem = func(directory string) string { return map[string]string{"data": fileSystem}[directory] }
			c.warnOfPlatform()
		}
		warn(false, true, false, "")
		warn(true, false, false, "")
		warn(true, true, true, "")
		l.Expect("")
		warn(true, true, false, "NFS")
		l.Expect("", fmt.Sprintf(`0s WARN msg="no read is served by lease" from="this machine" error=%q`, errClockMayStop),
			`0s WARN msg="the data directory may be on a network file system" kind=NFS advice="use a local disk or a block volume: `+
				`only the file system's locks keep a second machine out, and they can be off or expire"`)
	})
}

func TestSlewIsAddedToTheClockError(t *testing.T) {
	for configured, want := range map[uint32]uint32{500: 226_500, 900_000: 999_999, 999_999: 999_999} {
		if got := (&Config{MaxClockErrorPPM: configured}).settings().MaxClockErrorPPM; got != want {
			t.Errorf("for %d ppm the core gets %d, not %d", configured, got, want)
		}
	}
}
