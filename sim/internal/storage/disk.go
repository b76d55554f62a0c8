// Package storage provides the disks of simulated servers. A disk runs one of the real log stores, either in memory or
// on a simulated device, and loses, damages and delays its writes.
//
// The "body" of an entry is its data, as opposed to its index and term. The numbered "damage limits" are those of the
// section "Survivable damage" in sim/README.md.
package storage

import (
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/fifo"
	"github.com/driftless-raft/driftless/sim/internal/machine"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/runstate"
	"github.com/driftless-raft/driftless/storage/memory"
)

// A Disk is a simulated server's [raft.Storage]. It wraps one of the real stores, and keeps two reference logs against
// which the invariants are checked: WrittenLog reflects all writes, and DurableLog only the durable writes. Exactly one
// of Queue, Blocks, Wal and Flash is set, according to the kind of store.
type Disk struct {
	raft.Storage
	Run       *runstate.RunState
	Owner     *runstate.Process
	Host      Host
	Queue     *memory.Queue
	Blocks    *memory.Blocks
	Wal       *LogStore
	Flash     *flashStore
	HungUntil uint64 // new writes do not complete before this time

	WrittenLog     referencelog.Log
	DurableLog     referencelog.Log
	Pending        fifo.Queue[referencelog.Write] // the writes that are not yet durable
	PendingEntries fifo.Queue[referencelog.Entry] // the entries of the pending writes
	Number         uint64                         // the number of the last durable write
	LostBodies     []raft.Index                   // the entries whose bodies are lost, in ascending order
	Acknowledged   raft.Index                     // the highest index that the server has acknowledged to a leader and not truncated since
	Unrecoverable  bool                           // irreplaceable data is damaged, so a restart will refuse the store
}

// A Host observes the disks of a cluster, and decides how much damage the cluster can survive.
type Host interface {
	// Wrote is called for each write, before the write is added to Disk.Pending.
	Wrote(*Disk, *raft.Write, *referencelog.Write)
	// Persisted is called when a write has become durable.
	Persisted(*Disk, *referencelog.Write)
	// Crashed is called after a crash has discarded the writes that were not durable.
	Crashed(*Disk)
	// MayDamage reports whether no disk has lost an entry's data, and the cluster can survive such a loss on one disk.
	MayDamage() bool
	// MayLoseDisk reports whether the cluster can survive the loss of any single disk.
	MayLoseDisk() bool
}

// Format gives the disk an empty store.
func (d *Disk) Format(o *options.Options) {
	d.Queue = nil
	d.Blocks = nil
	d.Flash = nil
	if o.Store != options.LogStore {
		d.Wal = nil
	}
	switch o.Store {
	case options.QueueStore:
		d.Queue = memory.NewQueue(o.StoreEntries, o.StoreBytes)
		d.Storage = d.Queue
	case options.BlockStore:
		d.Blocks = new(memory.Blocks)
		snapshotBytes := max(o.SnapshotBytes, machine.SnapshotBytesMax)
		d.Blocks.Format(&memory.Memory{
			Blocks:         options.StoreBlocks,
			Entries:        make([]memory.EntrySlot, o.StoreEntries),
			Bytes:          make([]byte, o.StoreBytes),
			Configurations: make([]memory.ConfigurationSlot, 8),
			Snapshots:      [2][]byte{make([]byte, snapshotBytes), make([]byte, snapshotBytes)},
		})
		d.Storage = d.Blocks
	case options.FlashStore:
		d.Flash = &flashStore{run: d.Run, owner: d.Owner}
		d.Flash.format()
		d.Storage = &d.Flash.log
	case options.LogStore:
		if d.Wal == nil {
			d.Wal = &LogStore{run: d.Run, owner: d.Owner, disk: d}
		}
		d.resetReference()
		d.Wal.format()
		return
	}
	d.resetReference()
}

// resetReference resets WrittenLog, DurableLog and the records of pending writes and damage to match an empty store.
func (d *Disk) resetReference() {
	d.WrittenLog.Reset()
	d.DurableLog.Reset()
	d.Pending.Reset()
	d.PendingEntries.Reset()
	d.Number = 0
	d.HungUntil = 0
	d.LostBodies = d.LostBodies[:0]
	d.Acknowledged = 0
	d.Unrecoverable = false
}

// Wipe empties the store.
func (d *Disk) Wipe() {
	switch {
	case d.Queue != nil:
		d.Queue.Wipe()
	case d.Wal != nil:
		d.resetReference()
		d.Wal.format()
		return
	case d.Flash != nil:
		d.Flash.format()
	default:
		d.Blocks.Wipe()
	}
	d.resetReference()
}

// Crash discards the writes that are not durable. An asynchronous store may have completed more writes than it has
// reported, so a random number of its pending writes survive.
func (d *Disk) Crash() {
	switch {
	case d.Wal != nil:
		d.Wal.crash()
	case d.Flash != nil:
		d.Flash.crash(d)
		d.advance()
	case d.Queue == nil:
		d.Blocks.Crash()
	default:
		kept := d.Run.Decisions.Draw(uint64(len(d.Pending.Waiting())) + 1)
		d.Queue.CrashKeeping(d.Number + kept)
		d.advance()
	}
	d.Pending.Reset()
	d.PendingEntries.Reset()
	d.HungUntil = 0
	d.WrittenLog.CopyFrom(&d.DurableLog)
	d.Host.Crashed(d)
}

// EndFaults makes the disk stop hanging, being slow, being full and failing operations. Corrupt data stays corrupt. If
// the store is a write-ahead log and its server is up, EndFaults also reads the entries whose data is corrupt, so that
// the log notices that damage.
func (d *Disk) EndFaults() {
	d.HungUntil = 0
	if d.Wal != nil {
		d.Wal.SlowUntil = 0
		d.Wal.Device.Limit(0)
		d.Wal.Device.Fail(0)
		if d.Owner.Up {
			d.Wal.Scrub(d)
		}
	}
}

// TakeSnapshot stores a state machine's state as a snapshot, and describes the snapshot in taken for Driver.Compact. It
// returns false if the store can't take the snapshot.
func (d *Disk) TakeSnapshot(index raft.Index, state []byte, taken *raft.Snapshot) bool {
	switch {
	case d.Queue != nil:
		return d.Queue.TakeSnapshot(index, state, taken)
	case d.Wal != nil:
		return d.Wal.Log.TakeSnapshot(index, state, taken)
	case d.Flash != nil:
		return d.Flash.log.TakeSnapshot(index, state, taken)
	}
	return d.Blocks.TakeSnapshot(index, state, taken)
}

// Write implements [raft.Storage]. An injected crash can stop the server just before the write or, with flash, in the
// middle of the write.
func (d *Disk) Write(w *raft.Write) {
	cut := d.Flash != nil && d.Owner.CrashAfter == 0 && d.Flash.cut()
	if !cut {
		d.Owner.CrashPoint()
	}
	if d.Run.Emit != nil {
		d.Run.TraceWrite(d.Owner, w)
	}
	d.Owner.Wrote = d.Run.Events
	d.Storage.Write(w)
	pending := referencelog.Write{Number: w.Number, Kind: w.Kind, Hard: w.HardState, Index: w.Index, Count: len(w.Entries)}
	if w.Snapshot != nil {
		pending.Snapshot = w.Snapshot.Index
	}
	d.Host.Wrote(d, w, &pending)
	d.updateLostBodies(w)
	d.Pending.Push(pending)
	switch {
	case cut:
		panic(d.Owner) // This crashes the server, as Process.CrashPoint does.
	case d.Wal != nil:
		d.Wal.wrote()
	case d.Queue == nil:
		d.advance()
	case d.Owner.Up: // Otherwise, the store is being initialized, and Drain completes the write.
		d.schedule(w.Number)
	}
}

// schedule queues the event that completes an asynchronous write after a random delay.
func (d *Disk) schedule(number uint64) {
	run := d.Run
	at := max(run.Now, d.HungUntil) + run.Decisions.Between(run.Options.DiskDelayMin, run.Options.DiskDelayMax)
	at += run.SlownessOf(d.Owner).Sync
	run.Queue.Push(events.Event{At: at, Kind: events.DiskComplete, Server: d.Owner.Slot, Boot: d.Owner.Boot, Value: number})
}

// advance applies the writes that have become durable to DurableLog.
func (d *Disk) advance() {
	number, _ := d.Storage.Durable()
	for _, pending := range d.Pending.Waiting() {
		if pending.Number > number {
			break
		}
		entries := d.PendingEntries.Waiting()[:pending.Count]
		pending.Apply(&d.DurableLog, entries)
		d.PendingEntries.Drop(pending.Count)
		d.Pending.Drop(1)
		d.Number = pending.Number
		d.Host.Persisted(d, &pending)
	}
}

// Drain completes the pending writes without any simulated delay. It is used, for example, to initialize a new store.
func (d *Disk) Drain() {
	switch {
	case d.Wal != nil:
		d.Wal.drain()
	case d.Queue != nil:
		for _, number := range d.Queue.Pending() {
			d.Queue.Complete(number)
		}
	}
	d.advance()
}

// Complete completes a write of a QueueStore, or a file operation of a write-ahead log. It reports whether the driver
// must be woken.
func (d *Disk) Complete(number uint64) bool {
	before := d.Number
	wake := false
	if d.Wal != nil {
		wake = d.Wal.complete(number)
	} else {
		d.Queue.Complete(number)
	}
	d.advance()
	return wake || d.Number > before
}

// Flush does the store's housekeeping after a call of the driver, as a real application would: a write-ahead log
// submits its buffered writes, and a flash log sometimes erases a sector for later use.
func (d *Disk) Flush() {
	if d.Wal != nil {
		d.Wal.Log.Flush()
	}
	// Maintain erases a sector in advance. It is called only now and then, so that some writes find no erased sector.
	if d.Flash != nil && d.Run.Events%4 == 0 {
		d.Flash.log.Maintain()
	}
}
