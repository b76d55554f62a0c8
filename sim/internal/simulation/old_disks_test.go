package simulation

import (
	"testing"

	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// guardedCluster returns a stable cluster on the write-ahead log whose servers check for old copies of their disks.
func guardedCluster(t *testing.T) (sim *Simulation, leader, follower *cluster.Server) {
	t.Helper()
	o := calmOptions()
	o.Store = options.LogStore
	o.Reserve = options.ReserveMin
	o.OldDisks = 1
	o.DiskDelayMax = options.Millisecond
	o.FaultEvery = 1000 * o.FaultPhase
	sim = &Simulation{}
	sim.Reset(&o, decisions.Random(1))
	sim.begin()
	sim.Until(o.FaultPhase)
	if leader = sim.EstablishedLeader(); leader == nil || sim.Failure != nil {
		t.Fatalf("the cluster is not steady: %v, %s", sim.Failure, sim.status())
	}
	return sim, leader, sim.Servers[(leader.Slot+1)%3]
}

func TestAnOldDiskIsRefusedWhereAPeerHasHeardFromANewerOne(t *testing.T) {
	sim, _, follower := guardedCluster(t)
	image := follower.CopyDisk()
	member := follower.Member
	sim.pass(10)
	follower.RestartFromDiskCopy(image)
	sim.pass(20)
	if sim.Rare[coverage.OldDiskRefused] != 1 || follower.Member == member || sim.Failure != nil {
		t.Errorf("%d were refused, server %d is %v, and was %v (%v)",
			sim.Rare[coverage.OldDiskRefused], follower.ID, follower.Member, member, sim.Failure)
	}
}

func TestAServerThatRestartsOnItsCurrentDiskIsNeverRefused(t *testing.T) {
	sim, _, follower := guardedCluster(t)
	for range 20 {
		follower.Crash()
		sim.pass(3)
	}
	if sim.Failure != nil || sim.Rare[coverage.OldDiskRefused] != 0 || !follower.Up {
		t.Errorf("%v, %s", sim.Failure, sim.status())
	}
}

func TestAnOldDiskThatNoPeerRemembersGoesUndetected(t *testing.T) {
	sim, _, follower := guardedCluster(t)
	image := follower.CopyDisk()
	sim.pass(10)
	for _, s := range sim.Servers[:sim.Count] {
		if s != follower {
			s.Kill()
		}
	}
	follower.RestartFromDiskCopy(image)
	sim.pass(10)
	if sim.Rare[coverage.OldDiskUnknown] != 1 || sim.Rare[coverage.OldDiskRefused] != 0 {
		t.Errorf("%d old disks were refused, and %d went undetected",
			sim.Rare[coverage.OldDiskRefused], sim.Rare[coverage.OldDiskUnknown])
	}
}

func TestTheChecksDetectAServerThatRunsOnAnOldDisk(t *testing.T) {
	sim, _, follower := guardedCluster(t)
	image := follower.CopyDisk()
	sim.pass(10)
	follower.Halt()
	follower.Disk.Crash()
	follower.RestoreDiskCopy(image)
	sim.pass(10)
	if sim.Failure == nil {
		t.Errorf("a server runs on an old disk, and no rule is broken (%s)", sim.status())
	}
}

func TestOldDisksAndPermanentFailuresViolateNoInvariant(t *testing.T) {
	skipShort(t)
	calm := calmOptions()
	calm.Store = options.LogStore
	calm.Reserve = options.ReserveMin
	calm.DiskDelayMax = options.Millisecond
	calm.FaultPhase = 10 * calm.FaultPhase
	for _, s := range [...]struct {
		on  func(*options.Options)
		met coverage.RareEvent
	}{
		{func(o *options.Options) { o.OldDisks = 1 }, coverage.OldDiskRefused},
		{func(o *options.Options) {
			o.PermanentFailures = 1
			o.Changes = 1
			o.Spares = 2
		}, coverage.ServerLostForGood},
	} {
		options := calm
		count := uint64(0)
		s.on(&options)
		for seed := range uint64(5) {
			r := Run(seed, options)
			if r.Failure != nil {
				t.Errorf("seed %d breaks %s: %s", seed, r.Failure.Rule, r.Failure.What)
			}
			count += r.rare[s.met]
		}
		if count == 0 {
			t.Errorf("there was no %s", coverage.RareNames[s.met])
		}
	}
}

func TestALeaderServesNoReadByLeaseWhereAVoterHasAShorterElectionTimeout(t *testing.T) {
	sim, leader, follower := steady(t)
	sim.Options.UnequalTimeouts = true
	if !leader.VoterTimeoutsAllowLease() {
		t.Error("refused although all have the same")
	}
	follower.Timeout--
	if leader.VoterTimeoutsAllowLease() {
		t.Error("served although a voter has a shorter one")
	}
}
