package options

// ForScenarios are those of all scenarios. An asynchronous store takes longer
// than the network, so that what waits for it can be told from what does not.
func ForScenarios(store StoreKind) Options {
	return Options{
		Store:           store,
		Sessions:        1, // of no use to the scenarios, which bring a machine of their own
		ElectionTimeout: 512 * Millisecond, Heartbeat: 100 * Millisecond, StallTimeout: 20 * 512 * Millisecond,
		MaxMessageBytes: 1024, MaxInflightBytes: 4096, MaxUncommitted: 8192, ChunkBytes: 128, LeaseReads: true,
		StoreEntries: 1024, StoreBytes: 65536, Reserve: 16 + 1024/StoreBlocks, SnapshotBytes: 4096,
		DelayMin: Millisecond, DelayMax: ScenarioDelay,
		DiskDelayMin: Millisecond / 10, DiskDelayMax: 20 * Millisecond,
	}
}

// ScenarioDelay is the most that the network takes when nothing disturbs it.
const ScenarioDelay = 5 * Millisecond
