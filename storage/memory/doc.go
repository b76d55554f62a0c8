// Package memory keeps a Raft store in memory, in two ways.
//
// [Blocks] is a log in erase blocks, like flash memory, for boards without a
// flash. It uses the caller's memory and never allocates. Every write counts
// as durable at once, but a reset loses all of them: the board must then join as a new member.
//
//	var (
//		blocks  memory.Blocks
//		entries [64]memory.EntrySlot
//		…
//	)
//	blocks.Format(&memory.Memory{Blocks: 4, Entries: entries[:], …})
//	refusal := driver.Start(&settings, clock, &blocks, transport)
//
// [Queue] is a store for simulators and tests. Its owner completes writes in
// any order, or never, so a crash can leave any state that a disk could.
//
//	queue := memory.NewQueue(1024, 1<<20)
//	…
//	for _, number := range queue.Pending() {
//		queue.Complete(number)
//	}
//	driver.Wake()
//
// Both keep the bytes of the current snapshot. The caller stages a new one
// with TakeSnapshot, which describes it for [raft.Driver.Compact].
//
// The results of Entries, Chunk and SnapshotBytes are valid until the next
// call that changes the store. A call that a correct driver cannot make, such
// as a write that leaves a gap, panics, because continuing would lose data.
//
// Stable: programs that use this package keep working in every later release.
package memory
