package simulation

import (
	"testing"

	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
)

// guardedCluster is a calm cluster on log engines whose servers keep old disks out.
func guardedCluster(t *testing.T) (w *Simulation, leader, follower *cluster.Server) {
	t.Helper()
	o := calmOptions()
	o.Store, o.Reserve, o.OldDisks = options.LogStore, options.ReserveMin, 1
	o.DiskDelayMax, o.FaultEvery = options.Millisecond, 1000*o.FaultPhase
	w = &Simulation{}
	w.Reset(&o, decisions.Random(1))
	w.begin()
	w.Until(o.FaultPhase)
	if leader = w.EstablishedLeader(); leader == nil || w.Failure != nil {
		t.Fatalf("the cluster is not steady: %v, %s", w.Failure, w.status())
	}
	return w, leader, w.Servers[(leader.Slot+1)%3]
}

func TestAnOldDiskIsRefusedWhereAPeerHasHeardFromANewerOne(t *testing.T) {
	w, _, follower := guardedCluster(t)
	image, member := follower.CopyDisk(), follower.Member
	w.pass(10)
	follower.RestartFromDiskCopy(image)
	w.pass(20)
	if w.Rare[coverage.OldDiskRefused] != 1 || follower.Member == member || w.Failure != nil {
		t.Errorf("%d were refused, server %d is %v, and was %v (%v)", w.Rare[coverage.OldDiskRefused], follower.ID, follower.Member, member, w.Failure)
	}
}

func TestAServerWithTheDiskThatItHadIsNeverRefused(t *testing.T) {
	w, _, follower := guardedCluster(t)
	for range 20 {
		follower.Crash()
		w.pass(3)
	}
	if w.Failure != nil || w.Rare[coverage.OldDiskRefused] != 0 || !follower.Up {
		t.Errorf("%v, %s", w.Failure, w.status())
	}
}

func TestAnOldDiskThatNoPeerRemembersGoesUndetected(t *testing.T) {
	w, _, follower := guardedCluster(t)
	image := follower.CopyDisk()
	w.pass(10)
	for _, s := range w.Servers[:w.Count] {
		if s != follower {
			s.Kill()
		}
	}
	follower.RestartFromDiskCopy(image)
	w.pass(10)
	if w.Rare[coverage.OldDiskUnknown] != 1 || w.Rare[coverage.OldDiskRefused] != 0 {
		t.Errorf("%d old disks were refused, and %d went undetected", w.Rare[coverage.OldDiskRefused], w.Rare[coverage.OldDiskUnknown])
	}
}

func TestTheOraclesNoticeAnOldDiskThatIsBelieved(t *testing.T) {
	w, _, follower := guardedCluster(t)
	image := follower.CopyDisk()
	w.pass(10)
	follower.Halt()
	follower.Disk.Crash()
	follower.RestoreDiskCopy(image)
	w.pass(10)
	if w.Failure == nil {
		t.Errorf("a server runs on an old disk, and no rule is broken (%s)", w.status())
	}
}

func TestOldDisksAndServersLostForGoodBreakNothing(t *testing.T) {
	skipShort(t)
	calm := calmOptions()
	calm.Store, calm.Reserve, calm.DiskDelayMax, calm.FaultPhase = options.LogStore, options.ReserveMin, options.Millisecond, 10*calm.FaultPhase
	for _, s := range [...]struct {
		on  func(*options.Options)
		met coverage.RareEvent
	}{
		{func(o *options.Options) { o.OldDisks = 1 }, coverage.OldDiskRefused},
		{func(o *options.Options) { o.PermanentFailures, o.Changes, o.Spares = 1, 1, 2 }, coverage.ServerLostForGood},
	} {
		options, count := calm, uint64(0)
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
	w, leader, follower := steady(t)
	w.Options.UnequalTimeouts = true
	if !leader.VoterTimeoutsAllowLease() {
		t.Error("refused although all have the same")
	}
	follower.Timeout--
	if leader.VoterTimeoutsAllowLease() {
		t.Error("served although a voter has a shorter one")
	}
}
