package simulation

import (
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/storage"
)

// flashOptions returns the options for a cluster on simulated flash memory, with no faults.
func flashOptions() options.Options {
	o := calmOptions()
	o.Store = options.FlashStore
	o.Reserve = options.ReserveMin
	o.FaultPhase *= 2
	return o
}

// flashSwitches are the faults of a board's flash.
var flashSwitches = []faultSwitch{
	{"power failures within a program or an erase", func(o *options.Options) {
		o.Crashes = 9
		o.CrashInStep = decisions.Million
	}, coverage.FlashPowerFailures},
	{"corrupt entries", func(o *options.Options) { o.EntryCorruptions = 3 }, coverage.CorruptEntries},
	{"corrupt entries that are repaired", func(o *options.Options) {
		o.EntryCorruptions = 3
		o.Crashes = 3
		o.CrashInStep = decisions.Million
	}, coverage.Repairs},
}

func TestEveryFaultOfABoardsFlashCanBeSwitchedOnByItselfAndIsSurvived(t *testing.T) {
	checkSwitches(t, flashSwitches, flashOptions(), 10, 1)
}

func TestAboutOneSeedInSixUsesTheFlashStore(t *testing.T) {
	count := 0
	for seed := uint64(1); seed <= 3000; seed++ {
		if options.FromSeed(seed, 0).Store == options.FlashStore {
			count++
		}
	}
	if count < 400 || count > 600 {
		t.Errorf("of 3,000 seeds %d run on a flash", count)
	}
}

func TestTheChecksDetectAFlashStoreThatLosesData(t *testing.T) {
	for name, c := range map[string]struct {
		lie  func(s *cluster.Server)
		want string
	}{
		"a write that was acknowledged is gone": {func(s *cluster.Server) { s.Disk.Number++ }, "were acknowledged"},
		"another vote": {func(s *cluster.Server) {
			s.Disk.DurableLog.Hard.Vote.ID += 7
		}, "were durable"},
		"a block that is programmed twice": {func(s *cluster.Server) {
			f := s.Disk.Flash
			f.Device.WriteAt(make([]byte, storage.FlashBlockBytes), f.Device.Size()-storage.FlashBlockBytes)
			f.Device.WriteAt(make([]byte, storage.FlashBlockBytes), f.Device.Size()-storage.FlashBlockBytes)
		}, "misuses its flash"},
		"a flash that is damaged beyond use": {func(s *cluster.Server) {
			f := s.Disk.Flash
			for at := int64(0); at < f.Device.Size(); at++ {
				f.Device.FlipBits(at, 0x18)
			}
		}, "has kept 0 writes"},
	} {
		t.Run(name, func(t *testing.T) {
			options := flashOptions()
			sim := &Simulation{}
			sim.Reset(&options, decisions.Random(1))
			sim.begin()
			sim.Until(options.FaultPhase)
			if sim.Failure != nil || sim.Invariants.CommitIndex() < 20 {
				t.Fatalf("the cluster is not steady: %v", sim.Failure)
			}
			s := sim.Servers[0]
			c.lie(s)
			s.EndProcess()
			s.Disk.Crash()
			if sim.Failure == nil {
				s.Start()
			}
			if f := sim.Failure; f == nil || f.Rule != "store" || !strings.Contains(f.What, c.want) {
				t.Errorf("got %+v, want one of the store that says %q", f, c.want)
			}
		})
	}
}
