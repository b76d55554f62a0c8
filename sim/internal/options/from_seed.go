package options

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/decisions"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
)

// FromSeed derives options from a seed. nodes is the number of initial members; if it is 0, the seed chooses. Every
// seed enables a random subset of the faults (swarm testing), so that rare combinations occur, and frequent faults
// don't hide the effects of the others.
//
// Adding, removing or reordering a random draw changes the options of existing seeds. Give a new option its own random
// source instead, and seed that source with the run's seed mixed with an arbitrary constant.
func FromSeed(seed uint64, nodes int) Options {
	o := WithoutSevereFaults(seed, nodes)
	o.chooseSevereFaults(seed, nodes)
	o.chooseSlowness(seed)
	o.chooseHints(seed)
	o.chooseShorterTimeouts(seed)
	o.chooseUnfitPeers(seed)
	o.fitCapacities()
	return o
}

// chooseSlowness sets StallTimeout, and sometimes ChunksInFlight, with which a node copes with slow disks and links,
// and enables Degradation to test them. Applications need not use these settings, so a quarter of the seeds run without
// them.
func (o *Options) chooseSlowness(seed uint64) {
	random := decisions.Random(runhash.Mix(seed, 0x736c6f77))
	if random.Draw(4) == 0 {
		return
	}
	o.StallTimeout = 20 * o.ElectionTimeout
	o.Degradation = decisions.Million / 4
	if o.InOrder || random.Draw(4) == 0 {
		o.ChunksInFlight = uint32(pick(&random, 2, 4, 16))
	}
}

// chooseHints makes two thirds of the seeds treat a leader's silence as a hint that the leader is gone. In a quarter of
// the seeds, servers also get hints when a peer crashes, and in most of these seeds they get false hints too.
func (o *Options) chooseHints(seed uint64) {
	silence := decisions.Random(runhash.Mix(seed, 0x6d757465))
	o.HintAtSilence = silence.Draw(3) != 0
	random := decisions.Random(runhash.Mix(seed, 0x676f6e65))
	if random.Draw(4) != 0 {
		return
	}
	o.HintOnCrash = uint32(pick(&random, 600_000, decisions.Million))
	o.FalseHints = uint32(pick(&random, 0, 9, 27, 27))
	if o.LeaseReads {
		o.StartsWithoutLeases = uint32(pick(&random, 0, 600_000, 700_000))
	}
	if random.Draw(4) != 0 { // A voter that restarts just before a vote request would forget its hint.
		o.RestartOnVote = 0
	}
}

// chooseShorterTimeouts lets some of the seeds that use leases shorten the election timeout during the run.
func (o *Options) chooseShorterTimeouts(seed uint64) {
	random := decisions.Random(runhash.Mix(seed, 0x73686f7274))
	if random.Draw(12) == 0 && o.LeaseReads && !o.UnequalTimeouts {
		o.ShorterTimeouts = uint32(pick(&random, 9, 27))
	}
}

// chooseUnfitPeers lets some of the seeds whose disks may hang report unfit peers.
func (o *Options) chooseUnfitPeers(seed uint64) {
	random := decisions.Random(runhash.Mix(seed, 0x756e666974))
	if random.Draw(6) == 0 && o.HungDisks > 0 {
		o.UnfitPeers = uint32(pick(&random, 9, 27))
	}
}

// fitCapacities limits the options to the fixed capacities of the simulator and the core. The core's capacities are
// smaller when it is built for microcontrollers.
func (o *Options) fitCapacities() {
	o.Spares = min(o.Spares, ServersMax-o.Nodes)
	o.BatchMax = min(o.BatchMax, raft.MaxBatch)
	if o.Reserve >= raft.MaxTermRuns {
		o.StoreEntries = 192
		o.Reserve = ReserveMin + o.StoreEntries/StoreBlocks
	}
}

// WithoutSevereFaults returns a seed's basic options. [FromSeed] adds the options for severe faults, slow servers,
// hints that a peer is gone, and shortened election timeouts.
func WithoutSevereFaults(seed uint64, nodes int) Options {
	random := decisions.Random(runhash.Mix(seed, 0x6f7074696f6e73))
	o := Options{CheckHistories: true, ScanStores: true}
	o.Nodes = uint8(pick(&random, 3, 3, 3, 4, 5, 5, 5, 7))
	if nodes != 0 {
		o.Nodes = uint8(nodes)
	}
	o.Store = StoreKind(random.Draw(2))
	o.ElectionTimeout = pick(&random, 200, 500, 1000) * Millisecond
	o.Heartbeat = o.ElectionTimeout / pick(&random, 3, 4, 5)
	o.FaultPhase = random.Between(30, 60) * o.ElectionTimeout
	o.chooseSizes(&random)
	o.chooseNetwork(&random)
	o.chooseFaults(&random)
	o.chooseClocks(&random)
	o.chooseLoad(&random)
	o.chooseLogStore(&random)
	o.choosePowerFailures(&random)
	if o.Store == BlockStore && random.Draw(2) == 1 {
		o.Store = FlashStore // The sizes and faults that were chosen for the BlockStore still apply.
	}
	return o
}

func (o *Options) chooseSizes(random *decisions.Source) {
	o.MaxMessageBytes = uint32(pick(random, 256, 1024, 4096))
	o.MaxInflightBytes = o.MaxMessageBytes * uint32(pick(random, 1, 2, 8))
	o.MaxUncommitted = o.MaxMessageBytes * uint32(pick(random, 1, 4, 16))
	o.ChunkBytes = uint32(pick(random, 64, 256, 1024))
	o.LeaseReads = random.Draw(3) != 0
	o.StoreEntries = uint32(pick(random, 96, 192, 1024))
	// Uncommitted entries can't be compacted, so the store must have room for MaxUncommitted bytes, plus a margin of
	// several messages.
	o.StoreBytes = max(o.StoreEntries*uint32(pick(random, 64, 256)), o.MaxUncommitted+6*o.MaxMessageBytes)
	o.StoreBytes -= o.StoreBytes % StoreBlocks
	o.Reserve = ReserveMin
	if o.Store == BlockStore {
		// A compaction frees only whole blocks, so a store may have up to a block less room than another store that
		// holds the same log.
		o.Reserve += o.StoreEntries / StoreBlocks
	}
	o.SnapshotBytes = uint32(pick(random, 0, 300, 2000))
}

func (o *Options) chooseNetwork(random *decisions.Source) {
	o.DelayMin = pick(random, 10_000, 200_000, Millisecond)
	o.DelayMax = o.DelayMin + pick(random, 0, 1, o.ElectionTimeout/200, o.ElectionTimeout/50, o.ElectionTimeout/10)
	if random.Draw(2) == 1 {
		o.Loss = uint32(pick(random, 1_000, 10_000, 50_000, 150_000, 300_000))
	}
	if random.Draw(2) == 1 {
		o.Duplication = uint32(pick(random, 10_000, 100_000, 500_000))
	}
	if random.Draw(2) == 1 {
		o.LongDelays = uint32(pick(random, 1_000, 20_000, 100_000))
	}
	if random.Draw(3) == 0 {
		o.Corruption = uint32(pick(random, 1_000, 20_000, 100_000))
	}
	if random.Draw(4) == 0 {
		o.LinkCapacity = uint8(pick(random, 1, 2, 4, LinkCapacityMax))
	}
	o.UndetectedCorruption = uint32(pick(random, 0, 0, 1_000, 5_000))
	o.InOrder = random.Draw(4) == 0
	if random.Draw(4) == 0 {
		o.ApplyDelay = o.ElectionTimeout / pick(random, 4, 20, 100)
	}
	if o.Store == QueueStore {
		o.DiskDelayMin = pick(random, 10_000, Millisecond)
		o.DiskDelayMax = o.DiskDelayMin + o.ElectionTimeout/pick(random, 4, 20, 100)
	}
}

func (o *Options) chooseFaults(random *decisions.Source) {
	o.FaultEvery = o.ElectionTimeout * pick(random, 1, 2, 4) / 2
	o.FaultLength = o.ElectionTimeout * pick(random, 1, 3, 6) / 2
	// A weight that is listed twice gets two chances of being enabled.
	weights := [...]*uint32{
		&o.Partitions, &o.Partitions, &o.LinkStalls, &o.Crashes, &o.Crashes, &o.Pauses,
		&o.SlowNodes, &o.HungDisks, &o.DiskFailures, &o.Wipes, &o.EntryCorruptions, &o.FlappingLinks,
		&o.StaggeredStalls, &o.MessageFilters, &o.IdlePeriods, &o.OneWayLeaderCuts, &o.OneWayLeaderCuts,
	}
	for _, weight := range weights {
		if random.Draw(3) != 0 {
			*weight = uint32(pick(random, 1, 3, 9))
		}
	}
	if o.Store != QueueStore {
		o.DiskFailures = 0
		o.HungDisks = 0
	}
	o.OneWay = uint32(pick(random, 0, 300_000, decisions.Million))
	o.CrashInStep = uint32(pick(random, 0, 500_000, 900_000))
	o.QuickRestarts = uint32(pick(random, 0, 300_000, 900_000))
	o.CrashOnElected = uint32(pick(random, 0, 0, 100_000, 500_000))
	o.RestartOnVote = uint32(pick(random, 0, decisions.Million, decisions.Million))
	o.FaultOnEvent = uint32(pick(random, 0, 300_000, 900_000))
	o.HealQuorumOnly = decisions.Million / 3
}

// chooseLogStore makes a third of the seeds run on the servers' write-ahead log.
func (o *Options) chooseLogStore(random *decisions.Source) {
	if random.Draw(3) == 2 {
		o.useLogStore(random)
	}
}

// useLogStore switches the run to the servers' write-ahead log, and chooses the faults of its disk.
func (o *Options) useLogStore(random *decisions.Source) {
	o.Store = LogStore
	o.Reserve = ReserveMin
	o.LogCacheBytes = uint32(pick(random, 1, 1, 8<<10, 1<<20))
	// The longest delay is lower than for a QueueStore, because a single write can take several syncs.
	o.DiskDelayMin = pick(random, 10_000, Millisecond)
	o.DiskDelayMax = o.DiskDelayMin + o.ElectionTimeout/pick(random, 8, 20, 100)
	o.DiskFailures = 0
	weights := [...]*uint32{
		&o.FailedSyncs, &o.FailedWrites, &o.FullDisks, &o.SlowDisks, &o.HungDisks, &o.MisdirectedWrites,
		&o.TransientCorruption, &o.MetadataCorruptions,
	}
	for _, weight := range weights {
		*weight = 0
		if random.Draw(3) != 0 {
			*weight = uint32(pick(random, 3, 9, 9))
		}
	}
	for _, enabled := range [...]*bool{&o.LostSectors, &o.TornSectors, &o.GarbageSectors} {
		*enabled = random.Draw(3) != 0
	}
	o.UnsurvivableDamage = random.Draw(16) == 15
}

// chooseClocks chooses how the clocks drift, jump and stop. In most seeds that use lease reads, the clocks stay within
// the configured bound on drift, so that those reads can be checked for linearizability.
func (o *Options) chooseClocks(random *decisions.Source) {
	o.ClockErrorPPM = uint32(pick(random, 0, 200, 10_000, 200_000))
	if o.ClockErrorPPM > 0 {
		o.ClockDrifts = uint32(pick(random, 0, 3, 9))
	}
	if random.Draw(6) == 0 {
		o.ClocksStopInPause = uint32(pick(random, 300_000, decisions.Million))
	}
	if o.LeaseReads && random.Draw(4) != 0 {
		return
	}
	o.ClockJumps = uint32(pick(random, 0, 3, 9))
	o.ClockExcessPPM = uint32(pick(random, 0, 0, 50_000, 300_000))
}

func (o *Options) chooseLoad(random *decisions.Source) {
	o.Clients = uint8(pick(random, 4, 12, 24, 60))
	o.Sessions = uint8(pick(random, 4, 16, SessionsMax, SessionsMax))
	o.RequestTimeout = o.ElectionTimeout / pick(random, 1, 2, 8)
	o.GiveUps = uint32(pick(random, 0, 100_000, 500_000))
	o.LostResponses = uint32(pick(random, 0, 0, 50_000, 300_000))
	o.LateRequests = uint32(pick(random, 0, 0, 20_000, 200_000))
	o.HotRegisters = uint8(pick(random, 0, 1, 3))
	o.ClientEvery = o.ElectionTimeout / pick(random, 4, 12, 30)
	o.BatchMax = uint32(pick(random, 1, 4, 16))
	o.CommandMax = uint32(pick(random, 8, 16, 64, 200))
	o.Reads = uint32(pick(random, 0, 300_000, 600_000))
	o.ReadAtNewLeader = uint32(pick(random, 0, 500_000, decisions.Million))
	o.ReadAtDeposedLeader = uint32(pick(random, 0, decisions.Million, decisions.Million))
	o.AbortedTransfers = uint32(pick(random, 0, 500_000, decisions.Million))
	o.OperatorEvery = o.ElectionTimeout * pick(random, 1, 2, 6) / 2
	for _, weight := range [...]*uint32{&o.Changes, &o.Changes, &o.Transfers, &o.Compactions} {
		if random.Draw(2) != 0 {
			*weight = uint32(pick(random, 1, 3, 9))
		}
	}
	if o.Changes > 0 {
		o.Spares = uint8(random.Between(1, 3))
	}
}

// pick chooses one of the values at random. A value that is listed twice is twice as likely.
func pick(random *decisions.Source, values ...uint64) uint64 {
	return values[random.Draw(uint64(len(values)))]
}

// choosePowerFailures enables power failures in a third of the seeds. Their weight is low, because frequent power
// failures would leave leaders little time for anything else.
func (o *Options) choosePowerFailures(random *decisions.Source) {
	if random.Draw(3) == 0 {
		o.PowerFailures = uint32(pick(random, 1, 3))
		o.PowerFailureOnAnswer = uint32(pick(random, 0, 2_000, 20_000))
	}
}
