package options

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
)

// FromSeed turns a seed into options, with the given number of founding nodes, or
// one that the seed chooses if it is 0. Every seed switches on a random subset of
// the faults, so that rare combinations meet and common ones don't hide them.
func FromSeed(seed uint64, nodes int) Options {
	o := WithoutSevereFaults(seed, nodes)
	o.chooseSevereFaults(seed, nodes)
	o.chooseSlowness(seed)
	o.chooseHints(seed)
	o.chooseShorterTimeouts(seed)
	o.fitCapacities()
	return o
}

// chooseSlowness gives most seeds the settings of servers and boards. Programs may leave them out, so some seeds do.
func (o *Options) chooseSlowness(seed uint64) {
	t := decisions.Random(runhash.Mix(seed, 0x736c6f77))
	if t.Draw(4) == 0 {
		return
	}
	o.StallTimeout, o.Degradation = 20*o.ElectionTimeout, decisions.Million/4
	if o.InOrder || t.Draw(4) == 0 {
		o.ChunksInFlight = uint32(pick(&t, 2, 4, 16))
	}
}

// chooseHints gives most seeds the hint at silence, and every fourth seed other hints. Hints have their own sources of
// decisions, so seeds without them keep their runs.
func (o *Options) chooseHints(seed uint64) {
	silence := decisions.Random(runhash.Mix(seed, 0x6d757465))
	o.HintAtSilence = silence.Draw(3) != 0
	t := decisions.Random(runhash.Mix(seed, 0x676f6e65))
	if t.Draw(4) != 0 {
		return
	}
	o.HintOnCrash = uint32(pick(&t, 600_000, decisions.Million))
	o.FalseHints = uint32(pick(&t, 0, 9, 27, 27))
	if o.LeaseReads {
		o.StartsWithoutLeases = uint32(pick(&t, 0, 600_000, 700_000))
	}
	if t.Draw(4) != 0 { // A voter that restarts when it is asked forgets its hint.
		o.RestartOnVote = 0
	}
}

// chooseShorterTimeouts lets some of the seeds with leases shorten the election timeout. The choice has its own source
// of decisions, so all other seeds keep their runs.
func (o *Options) chooseShorterTimeouts(seed uint64) {
	t := decisions.Random(runhash.Mix(seed, 0x73686f7274))
	if t.Draw(12) == 0 && o.LeaseReads && !o.UnequalTimeouts {
		o.ShorterTimeouts = uint32(pick(&t, 9, 27))
	}
}

// fitCapacities keeps to what the core can hold, which is less when it is built for boards.
func (o *Options) fitCapacities() {
	o.Spares, o.BatchMax = min(o.Spares, ServersMax-o.Nodes), min(o.BatchMax, raft.MaxBatch)
	if o.Reserve >= raft.MaxTermRuns {
		o.StoreEntries = 192
		o.Reserve = ReserveMin + o.StoreEntries/StoreBlocks
	}
}

// WithoutSevereFaults are a seed's options without those of chooseSevereFaults.
func WithoutSevereFaults(seed uint64, nodes int) Options {
	t := decisions.Random(runhash.Mix(seed, 0x6f7074696f6e73))
	o := Options{CheckHistories: true, ScanStores: true}
	o.Nodes = uint8(pick(&t, 3, 3, 3, 4, 5, 5, 5, 7))
	if nodes != 0 {
		o.Nodes = uint8(nodes)
	}
	o.Store = StoreKind(t.Draw(2))
	o.ElectionTimeout = pick(&t, 200, 500, 1000) * Millisecond
	o.Heartbeat = o.ElectionTimeout / pick(&t, 3, 4, 5)
	o.FaultPhase = t.Between(30, 60) * o.ElectionTimeout
	o.chooseSizes(&t)
	o.chooseNetwork(&t)
	o.chooseFaults(&t)
	o.chooseClocks(&t)
	o.chooseLoad(&t)
	o.chooseLogStore(&t)
	o.chooseOutages(&t)
	if o.Store == BlockStore && t.Draw(2) == 1 {
		o.Store = FlashStore // with the sizes and faults of the other store of boards
	}
	return o
}

func (o *Options) chooseSizes(t *decisions.Source) {
	o.MaxMessageBytes = uint32(pick(t, 256, 1024, 4096))
	o.MaxInflightBytes = o.MaxMessageBytes * uint32(pick(t, 1, 2, 8))
	o.MaxUncommitted = o.MaxMessageBytes * uint32(pick(t, 1, 4, 16))
	o.ChunkBytes = uint32(pick(t, 64, 256, 1024))
	o.LeaseReads = t.Draw(3) != 0
	o.StoreEntries = uint32(pick(t, 96, 192, 1024))
	// What is not committed can't be compacted, so it must fit, whatever the order
	// in which the pieces come.
	o.StoreBytes = max(o.StoreEntries*uint32(pick(t, 64, 256)), o.MaxUncommitted+6*o.MaxMessageBytes)
	o.StoreBytes -= o.StoreBytes % StoreBlocks
	o.Reserve = ReserveMin
	if o.Store == BlockStore {
		// Compactions free whole blocks, so one store may have room for a block
		// less than another with the same log.
		o.Reserve += o.StoreEntries / StoreBlocks
	}
	o.SnapshotBytes = uint32(pick(t, 0, 300, 2000))
}

func (o *Options) chooseNetwork(t *decisions.Source) {
	o.DelayMin = pick(t, 10_000, 200_000, Millisecond)
	o.DelayMax = o.DelayMin + pick(t, 0, 1, o.ElectionTimeout/200, o.ElectionTimeout/50, o.ElectionTimeout/10)
	if t.Draw(2) == 1 {
		o.Loss = uint32(pick(t, 1_000, 10_000, 50_000, 150_000, 300_000))
	}
	if t.Draw(2) == 1 {
		o.Duplication = uint32(pick(t, 10_000, 100_000, 500_000))
	}
	if t.Draw(2) == 1 {
		o.LongDelays = uint32(pick(t, 1_000, 20_000, 100_000))
	}
	if t.Draw(3) == 0 {
		o.Corruption = uint32(pick(t, 1_000, 20_000, 100_000))
	}
	if t.Draw(4) == 0 {
		o.LinkCapacity = uint8(pick(t, 1, 2, 4, LinkCapacityMax))
	}
	o.UndetectedCorruption = uint32(pick(t, 0, 0, 1_000, 5_000))
	o.InOrder = t.Draw(4) == 0
	if t.Draw(4) == 0 {
		o.ApplyDelay = o.ElectionTimeout / pick(t, 4, 20, 100)
	}
	if o.Store == QueueStore {
		o.DiskDelayMin = pick(t, 10_000, Millisecond)
		o.DiskDelayMax = o.DiskDelayMin + o.ElectionTimeout/pick(t, 4, 20, 100)
	}
}

func (o *Options) chooseFaults(t *decisions.Source) {
	o.FaultEvery = o.ElectionTimeout * pick(t, 1, 2, 4) / 2
	o.FaultLength = o.ElectionTimeout * pick(t, 1, 3, 6) / 2
	weights := [...]*uint32{
		&o.Partitions, &o.Partitions, &o.LinkStalls, &o.Crashes, &o.Crashes, &o.Pauses,
		&o.SlowNodes, &o.HungDisks, &o.DiskFailures, &o.Wipes, &o.EntryCorruptions, &o.FlappingLinks, &o.StaggeredStalls, &o.MessageFilters, &o.IdlePeriods,
		&o.OneWayLeaderCuts, &o.OneWayLeaderCuts,
	}
	for _, weight := range weights {
		if t.Draw(3) != 0 {
			*weight = uint32(pick(t, 1, 3, 9))
		}
	}
	if o.Store != QueueStore {
		o.DiskFailures, o.HungDisks = 0, 0
	}
	o.OneWay = uint32(pick(t, 0, 300_000, decisions.Million))
	o.CrashInStep = uint32(pick(t, 0, 500_000, 900_000))
	o.QuickRestarts = uint32(pick(t, 0, 300_000, 900_000))
	o.CrashOnElected = uint32(pick(t, 0, 0, 100_000, 500_000))
	o.RestartOnVote = uint32(pick(t, 0, decisions.Million, decisions.Million))
	o.FaultOnEvent = uint32(pick(t, 0, 300_000, 900_000))
	o.HealQuorumOnly = decisions.Million / 3
}

// chooseLogStore has every third seed run on the log engine.
func (o *Options) chooseLogStore(t *decisions.Source) {
	if t.Draw(3) == 2 {
		o.useLog(t)
	}
}

func (o *Options) useLog(t *decisions.Source) {
	o.Store, o.Reserve = LogStore, ReserveMin
	o.LogCacheBytes = uint32(pick(t, 1, 1, 8<<10, 1<<20))
	// A write takes two syncs, and two more where a segment begins.
	o.DiskDelayMin = pick(t, 10_000, Millisecond)
	o.DiskDelayMax = o.DiskDelayMin + o.ElectionTimeout/pick(t, 8, 20, 100)
	o.DiskFailures = 0
	for _, weight := range [...]*uint32{&o.FailedSyncs, &o.FailedWrites, &o.FullDisks, &o.SlowDisks, &o.HungDisks, &o.MisdirectedWrites, &o.TransientCorruption, &o.MetadataCorruptions} {
		*weight = 0
		if t.Draw(3) != 0 {
			*weight = uint32(pick(t, 3, 9, 9))
		}
	}
	for _, fate := range [...]*bool{&o.LostSectors, &o.TornSectors, &o.GarbageSectors} {
		*fate = t.Draw(3) != 0
	}
	o.UnsurvivableDamage = t.Draw(16) == 15
}

// chooseClocks chooses the clock errors. With lease reads, most seeds stay within the configured
// bound.
func (o *Options) chooseClocks(t *decisions.Source) {
	o.ClockErrorPPM = uint32(pick(t, 0, 200, 10_000, 200_000))
	if o.ClockErrorPPM > 0 {
		o.ClockDrifts = uint32(pick(t, 0, 3, 9))
	}
	if t.Draw(6) == 0 {
		o.ClocksStopInPause = uint32(pick(t, 300_000, decisions.Million))
	}
	if o.LeaseReads && t.Draw(4) != 0 {
		return
	}
	o.ClockJumps = uint32(pick(t, 0, 3, 9))
	o.ClockExcessPPM = uint32(pick(t, 0, 0, 50_000, 300_000))
}

func (o *Options) chooseLoad(t *decisions.Source) {
	o.Clients = uint8(pick(t, 4, 12, 24, 60))
	o.Sessions = uint8(pick(t, 4, 16, SessionsMax, SessionsMax))
	o.RequestTimeout = o.ElectionTimeout / pick(t, 1, 2, 8)
	o.GiveUps = uint32(pick(t, 0, 100_000, 500_000))
	o.LostResponses = uint32(pick(t, 0, 0, 50_000, 300_000))
	o.LateRequests = uint32(pick(t, 0, 0, 20_000, 200_000))
	o.HotRegisters = uint8(pick(t, 0, 1, 3))
	o.ClientEvery = o.ElectionTimeout / pick(t, 4, 12, 30)
	o.BatchMax = uint32(pick(t, 1, 4, 16))
	o.CommandMax = uint32(pick(t, 8, 16, 64, 200))
	o.Reads = uint32(pick(t, 0, 300_000, 600_000))
	o.ReadAtNewLeader = uint32(pick(t, 0, 500_000, decisions.Million))
	o.ReadAtDeposedLeader = uint32(pick(t, 0, decisions.Million, decisions.Million))
	o.AbortedTransfers = uint32(pick(t, 0, 500_000, decisions.Million))
	o.OperatorEvery = o.ElectionTimeout * pick(t, 1, 2, 6) / 2
	for _, weight := range [...]*uint32{&o.Changes, &o.Changes, &o.Transfers, &o.Compactions} {
		if t.Draw(2) != 0 {
			*weight = uint32(pick(t, 1, 3, 9))
		}
	}
	if o.Changes > 0 {
		o.Spares = uint8(t.Between(1, 3))
	}
}

// pick chooses one of the values.
func pick(t *decisions.Source, values ...uint64) uint64 { return values[t.Draw(uint64(len(values)))] }

// chooseOutages has the power fail in some seeds. Where it does so often, leaders have
// little time for anything else.
func (o *Options) chooseOutages(t *decisions.Source) {
	if t.Draw(3) == 0 {
		o.PowerFailures = uint32(pick(t, 1, 3))
		o.PowerFailureOnAnswer = uint32(pick(t, 0, 2_000, 20_000))
	}
}
