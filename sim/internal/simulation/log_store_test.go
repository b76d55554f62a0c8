package simulation

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/trace"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/storage"
)

// logOptions returns the options for a cluster on the write-ahead log, with crashes as the only fault. The cache is
// tiny, so that entries are read from the disk.
func logOptions() options.Options {
	o := calmOptions()
	o.Store = options.LogStore
	o.Reserve = 16
	o.LogCacheBytes = 1
	o.DiskDelayMin = options.Millisecond
	o.DiskDelayMax = 10 * options.Millisecond
	o.FaultPhase *= 2
	o.Crashes = 1
	return o
}

// diskSwitches lists the faults of the disk under the write-ahead log.
var diskSwitches = []faultSwitch{
	{"failed syncs", func(o *options.Options) { o.FailedSyncs = 1 }, coverage.FailedSyncs},
	{"failed writes", func(o *options.Options) { o.FailedWrites = 1 }, coverage.FailedWrites},
	{"full disks", func(o *options.Options) { o.FullDisks = 1 }, coverage.FullDisks},
	{"slow disks", func(o *options.Options) { o.SlowDisks = 1 }, coverage.SlowDisks},
	{"hung disks", func(o *options.Options) { o.HungDisks = 1 }, coverage.HungDisks},
	{"lost sectors", func(o *options.Options) { o.LostSectors = true }, coverage.LostSectors},
	{"torn sectors", func(o *options.Options) { o.TornSectors = true }, coverage.TornSectors},
	{"garbage in sectors", func(o *options.Options) { o.GarbageSectors = true }, coverage.GarbageSectors},
	{"misdirected writes", func(o *options.Options) { o.MisdirectedWrites = 3 }, coverage.MisdirectedWrites},
	{"lost writes", func(o *options.Options) { o.MisdirectedWrites = 3 }, coverage.LostWrites},
	{"corrupt entries", func(o *options.Options) { o.EntryCorruptions = 3 }, coverage.CorruptEntries},
	{"transient corruption", func(o *options.Options) {
		o.EntryCorruptions = 3
		o.TransientCorruption = 1
	}, coverage.TransientCorruptions},
	{"corrupt headers", func(o *options.Options) { o.MetadataCorruptions = 3 }, coverage.CorruptHeaders},
	{"corrupt identity files", func(o *options.Options) { o.MetadataCorruptions = 3 }, coverage.CorruptIdentityFiles},
	{"corrupt unused space", func(o *options.Options) { o.MetadataCorruptions = 3 }, coverage.CorruptUnusedSpace},
	{"headers lost in both copies", func(o *options.Options) { o.MetadataCorruptions = 3 }, coverage.LostHeaders},
	{"corrupt snapshots", func(o *options.Options) {
		o.MetadataCorruptions = 3
		o.Compactions = 1
	}, coverage.CorruptSnapshots},
	{"refused stores", func(o *options.Options) {
		o.MetadataCorruptions = 3
		o.Crashes = 3
	}, coverage.RefusedStores},
}

func TestEveryFaultOfALogsDiskCanBeSwitchedOnByItselfAndIsSurvived(t *testing.T) {
	skipShort(t)
	checkSwitches(t, diskSwitches, logOptions(), 10, 1)
}

func TestADiskFailureIsTracedWhereItHappens(t *testing.T) {
	options := logOptions()
	options.Crashes = 0
	options.FailedSyncs = 1
	options.FailedWrites = 1
	options.MisdirectedWrites = 1
	told := uint64(0)
	result := Trace(1, options, func(e *trace.Event) {
		if e.Kind == trace.Fault && e.Server != 0 && strings.HasPrefix(e.Text, "has a disk that") {
			told++
		}
	})
	c := &result.Coverage
	if failed := c[coverage.FailedSyncs] + c[coverage.FailedWrites]; failed == 0 || told < failed {
		t.Errorf("%d syncs and %d other operations have failed, and %d were told of",
			c[coverage.FailedSyncs], c[coverage.FailedWrites], told)
	}
}

func TestBeyondTheDamageLimitsNodesRefuseRatherThanLie(t *testing.T) {
	refused := uint64(0)
	for seed := uint64(1); seed <= 30; seed++ {
		options := logOptions()
		options.UnsurvivableDamage = true
		options.Spec = true
		options.EntryCorruptions = 9
		options.MetadataCorruptions = 9
		options.MisdirectedWrites = 3
		options.Crashes = 9
		options.Compactions = 1
		result := Run(seed, options)
		if result.Failure != nil {
			t.Errorf("seed %d breaks %s: %s", seed, result.Failure.Rule, result.Failure.What)
		}
		refused += result.Coverage[coverage.RefusedStores]
	}
	if refused == 0 {
		t.Error("no node has refused")
	}
}

func TestAboutOneSeedInThreeUsesTheLogStoreAndAFewExceedTheDamageLimits(t *testing.T) {
	logs := 0
	beyond := 0
	for seed := uint64(1); seed <= 3000; seed++ {
		o := options.FromSeed(seed, 0)
		if o.Store == options.LogStore {
			logs++
		}
		if o.UnsurvivableDamage {
			beyond++
		}
	}
	if logs < 800 || logs > 1400 || beyond < 20 || beyond > 120 {
		t.Errorf("of 3,000 seeds %d run on the log engine and %d go beyond the damage limits", logs, beyond)
	}
}

// logCluster returns a fault-free cluster on the write-ahead log that has committed entries, and one of its followers.
func logCluster(t *testing.T) (sim *Simulation, follower *cluster.Server) {
	t.Helper()
	options := logOptions()
	options.Crashes = 0
	sim = &Simulation{}
	sim.Reset(&options, decisions.Random(1))
	sim.begin()
	sim.Until(options.FaultPhase)
	leader := sim.EstablishedLeader()
	if sim.Failure != nil || leader == nil || sim.Invariants.CommitIndex() < 20 {
		t.Fatalf("the cluster is not steady: %v", sim.Failure)
	}
	return sim, sim.Servers[(leader.Slot+1)%3]
}

func TestAClusterWhoseDisksAreAllFullContinuesOnceThereIsSpace(t *testing.T) {
	sim, _ := logCluster(t)
	limit := func(space func(l *storage.LogStore) uint64) {
		for _, s := range sim.Servers[:sim.Count] {
			s.Disk.Wal.Device.Limit(space(s.Disk.Wal))
		}
	}
	limit(func(l *storage.LogStore) uint64 { return l.Device.Used() })
	sim.Until(sim.Now + 30*sim.Options.ElectionTimeout)
	// The disk is still full when the server restarts.
	sim.Servers[0].EndProcess()
	sim.Servers[0].Disk.Crash()
	sim.Servers[0].Start()
	sim.Until(sim.Now + 30*sim.Options.ElectionTimeout)
	full := sim.Invariants.CommitIndex()
	limit(func(*storage.LogStore) uint64 { return 0 })
	sim.Until(sim.Now + 30*sim.Options.ElectionTimeout)
	if sim.Failure != nil || sim.Invariants.CommitIndex() < full+10 {
		t.Errorf("%d entries were committed until the disks had space again, and %d in all: %v",
			full, sim.Invariants.CommitIndex(), sim.Failure)
	}
}

// The checks must detect a store that has lost or invented data. Most cases change the reference log instead of the
// store, which causes the same mismatch.
func TestTheChecksDetectAStoreThatLosesOrInventsData(t *testing.T) {
	for name, lie := range map[string]func(s *cluster.Server){
		"a write that was durable is gone": func(s *cluster.Server) { s.Disk.Number++ },
		"an entry has other bytes":         func(s *cluster.Server) { s.Disk.DurableLog.Entries[s.Disk.DurableLog.Last].Hash++ },
		"an entry too much":                func(s *cluster.Server) { s.Disk.DurableLog.Last-- },
		"another vote":                     func(s *cluster.Server) { s.Disk.DurableLog.Hard.Vote.ID += 7 },
		"another snapshot":                 func(s *cluster.Server) { s.Disk.DurableLog.Snapshot++ },
		"damage that no fault has caused": func(s *cluster.Server) {
			b := &s.Disk.Wal.Layout.Batches[0]
			s.Disk.Wal.Device.FailReads(b.File, b.Offset)
			s.Disk.Wal.Device.FailReads(b.File, b.Offset+b.Bytes-b.HeaderBytes)
		},
	} {
		t.Run(name, func(t *testing.T) {
			sim, s := logCluster(t)
			s.EndProcess()
			lie(s)
			s.Disk.Crash()
			s.Start()
			if sim.Failure == nil || sim.Failure.Rule != "store" {
				t.Errorf("the failure is %+v", sim.Failure)
			}
		})
	}
}

// Damage limit 5: damage to the last batch looks like a torn write.
func TestTheDamageLimitsSpareTheLastBatchThatIsKnownToBeDurable(t *testing.T) {
	_, s := logCluster(t)
	store := s.Disk.Wal
	last := store.Layout.Last()
	if last == nil || len(store.Layout.Proven()) < 5 {
		t.Fatalf("%d batches are known", len(store.Layout.Batches))
	}
	if store.Layout.Proves(last.File, last.Offset) {
		t.Error("the last batch may be damaged")
	}
	for index := s.Disk.DurableLog.Base + 1; index <= s.Disk.DurableLog.Last; index++ {
		before := len(s.Disk.LostBodies)
		file, offset, _, _ := store.Log.Body(index)
		if store.CorruptBody(index, func(raft.Index) bool { return true }) && !store.Layout.Proves(file, offset) {
			t.Errorf("entry %d stands in the last batch, or after it, and was damaged", index)
		}
		if len(s.Disk.LostBodies) > before {
			s.Disk.LostBodies = s.Disk.LostBodies[:0]
		}
	}
}

// The log restarts the numbering of its disk operations whenever it is opened.
func TestDiskOperationsBeforeARestartAreNotConfusedWithLaterOperations(t *testing.T) {
	_, s := logCluster(t)
	store := s.Disk.Wal
	before := store.Layout.Syncing
	s.EndProcess()
	s.Disk.Crash()
	if submitted := uint64(len(store.Device.Waiting())); before <= submitted || store.Layout.Syncing > submitted {
		t.Errorf("operation %d of the new life, which has come to %d, is taken for the sync that was %d",
			store.Layout.Syncing, submitted, before)
	}
}

func TestABodyIsLostOnlyIfTwoOtherServersHaveIt(t *testing.T) {
	sim, s := logCluster(t)
	index := raft.Index(0)
	for i := s.Disk.DurableLog.Base + 1; i <= min(s.Disk.DurableLog.Last, sim.Invariants.CommitIndex()); i++ {
		if sim.faults.MayLoseBody(s, i) {
			index = i
			break
		}
	}
	if index == 0 || !sim.ToleratesDamage() {
		t.Fatal("nothing may be damaged")
	}
	other := sim.Servers[(s.Slot+1)%3]
	other.Disk.MarkBodyLost(index)
	if sim.faults.MayLoseBody(s, index) {
		t.Errorf("the body of entry %d may be lost, although of the others only one has it", index)
	}
	if sim.ToleratesDamage() || sim.ToleratesDiskLoss() {
		t.Error("two of three may miss something")
	}
	other.Disk.LostBodies = other.Disk.LostBodies[:0]
	other.Disk.Unrecoverable = true
	if sim.faults.MayLoseBody(s, index) || sim.ToleratesDamage() || sim.ToleratesDiskLoss() {
		t.Error("something may be damaged while a server is about to lose its disk")
	}
}

func TestLogsGoOnAfterTheirDisksWereFull(t *testing.T) {
	o := logOptions()
	o.FullDisks = 9
	o.Compactions = 1
	sum := Sweep(context.Background(), 1, 20, func(uint64) options.Options { return o }, nil)
	if sum.First != nil {
		t.Errorf("seed %d breaks %s: %s", sum.First.Seed, sum.First.Failure.Rule, sum.First.Failure.What)
	}
	for _, count := range []int{coverage.OperationsWithoutSpace, coverage.SnapshotsGivenUp} {
		if sum.Coverage[count] == 0 {
			t.Errorf("there were no %s", coverage.Names[count])
		}
	}
}

func TestAScrubFindsACorruptEntry(t *testing.T) {
	sim, s := logCluster(t)
	for index := s.Disk.DurableLog.Base + 1; index <= s.Disk.DurableLog.Last && len(s.Disk.LostBodies) == 0; index++ {
		if sim.faults.MayLoseBody(s, index) {
			s.Disk.Wal.CorruptBody(index, func(raft.Index) bool { return true })
		}
	}
	if len(s.Disk.LostBodies) == 0 {
		t.Fatal("nothing has rotted")
	}
	rotten := slices.Clone(s.Disk.LostBodies)
	s.Disk.Wal.Scrub(&s.Disk)
	if hole := s.Disk.Room().Damaged; !slices.Contains(rotten, hole) {
		t.Errorf("the first lost body is that of entry %d, want one of %v", hole, rotten)
	}
}
