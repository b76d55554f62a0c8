package options

// ForScenarios returns the options with which the scenarios of package contract run. A write to an asynchronous store
// can take longer than a message, so that a scenario can tell whether a server waited for its disk.
func ForScenarios(store StoreKind) Options {
	return Options{
		Store:           store,
		Sessions:        1, // the minimum, because the scenarios bring their own state machine
		ElectionTimeout: 512 * Millisecond, Heartbeat: 100 * Millisecond, StallTimeout: 20 * 512 * Millisecond,
		MaxMessageBytes: 1024, MaxInflightBytes: 4096, MaxUncommitted: 8192, ChunkBytes: 128, LeaseReads: true,
		StoreEntries: 1024, StoreBytes: 65536, Reserve: 16 + 1024/StoreBlocks, SnapshotBytes: 4096,
		DelayMin: Millisecond, DelayMax: ScenarioDelay,
		DiskDelayMin: Millisecond / 10, DiskDelayMax: 20 * Millisecond,
	}
}

// ScenarioDelay is the longest delay of a message in a scenario that does not disturb the network.
const ScenarioDelay = 5 * Millisecond
