package main

import "github.com/driftless-raft/driftless/sim"

const millisecond = 1_000_000

// options configures a cluster with no faults except the player's. Its network
// is slow, so that messages can be seen and clicked.
func options(b *setup) sim.Options {
	return sim.Options{
		Nodes: uint8(b.Servers), Spares: uint8(b.Spares), Store: sim.LogStore, LogCacheBytes: 1 << 20,
		CheckHistories: true, ScanStores: true,
		ElectionTimeout: 450 * millisecond, Heartbeat: 150 * millisecond,
		MaxMessageBytes: 1024, MaxInflightBytes: 4096, MaxUncommitted: 8192, ChunkBytes: 64, LeaseReads: true,
		StoreEntries: 256, StoreBytes: 65536, Reserve: 48, SnapshotBytes: 256, ClockErrorPPM: 100_000,
		DelayMin: 25 * millisecond, DelayMax: 55 * millisecond, DiskDelayMin: 3 * millisecond, DiskDelayMax: 12 * millisecond, // a write takes two syncs

		FaultEvery: never, FaultLength: 450 * millisecond, OperatorEvery: never,
		Clients: 3, Sessions: 8, RequestTimeout: 1500 * millisecond, ClientEvery: 500 * millisecond, BatchMax: 1, CommandMax: 8,
	}
}

// never is the latest time that the simulator accepts.
const never = 1 << 50
