// Package storage has the disks of simulated servers: each of the stores that servers and boards run
// on, over a device that loses, damages and delays what is written.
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

// A Disk is the store layer: a simulated server's [raft.Storage], above the device.
// It wraps one of the stores, with a reference log of what was written and one of what is
// durable. The devices are in sim/disk and sim/flash.
type Disk struct {
	raft.Storage
	Run       *runstate.RunState
	Owner     *runstate.Process
	Host      Host
	Queue     *memory.Queue  // or nil
	Blocks    *memory.Blocks // or nil
	Wal       *LogStore      // or nil
	Flash     *flashStore    // or nil
	HungUntil uint64         // no write completes before

	WrittenLog     referencelog.Log
	DurableLog     referencelog.Log
	Pending        fifo.Queue[referencelog.Write]
	PendingEntries fifo.Queue[referencelog.Entry] // of the pending writes
	Number         uint64                         // up to which writes are durable
	LostBodies     []raft.Index                   // entries whose bodies are lost, in order
	Acknowledged   raft.Index                     // the highest one acknowledged to a leader
	Unrecoverable  bool                           // irreplaceable data is damaged: a restart will refuse the store
}

// A Host is the cluster that a disk belongs to.
type Host interface {
	// Wrote is called for each write before it is pending, Persisted when it is durable.
	Wrote(*Disk, *raft.Write, *referencelog.Write)
	Persisted(*Disk, *referencelog.Write)
	// Crashed is called when the writes that were not durable are gone.
	Crashed(*Disk)
	// MayDamage reports whether no disk is damaged, and one may be; MayLoseDisk whether the
	// cluster can do without any one of them.
	MayDamage() bool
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

// resetReference resets the reference logs to an empty store.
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

// Crash loses what is not durable. An asynchronous store may have got further
// than it has said; a decision says how far.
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

// EndFaults ends the disk's faults and scrubs it, so that the store knows of all damage.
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

// TakeSnapshot puts a state aside for Driver.Compact.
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

// Write implements [raft.Storage]. A crash may fall before any write, and in a flash also
// within one.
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
	c := referencelog.Write{Number: w.Number, Kind: w.Kind, Hard: w.HardState, Index: w.Index, Count: len(w.Entries)}
	if w.Snapshot != nil {
		c.Snapshot = w.Snapshot.Index
	}
	d.Host.Wrote(d, w, &c)
	d.updateLostBodies(w)
	d.Pending.Push(c)
	switch {
	case cut:
		panic(d.Owner) // as CrashPoint does
	case d.Wal != nil:
		d.Wal.wrote()
	case d.Queue == nil:
		d.advance()
	case d.Owner.Up: // else the store is being initialized, and Drain completes it
		d.schedule(w.Number)
	}
}

// schedule has an asynchronous write complete some time later.
func (d *Disk) schedule(number uint64) {
	w := d.Run
	at := max(w.Now, d.HungUntil) + w.Decisions.Between(w.Options.DiskDelayMin, w.Options.DiskDelayMax)
	at += w.SlownessOf(d.Owner).Sync
	w.Queue.Push(events.Event{At: at, Kind: events.DiskComplete, Server: d.Owner.Slot, Boot: d.Owner.Boot, Value: number})
}

// advance applies the writes that have become durable to DurableLog.
func (d *Disk) advance() {
	number, _ := d.Storage.Durable()
	for _, c := range d.Pending.Waiting() {
		if c.Number > number {
			break
		}
		entries := d.PendingEntries.Waiting()[:c.Count]
		c.Apply(&d.DurableLog, entries)
		d.PendingEntries.Drop(c.Count)
		d.Pending.Drop(1)
		d.Number = c.Number
		d.Host.Persisted(d, &c)
	}
}

// Drain completes all writes at once, such as those that a new store needs to start.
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

// Complete completes an asynchronous write, or an operation of the log engine. It reports whether
// the driver must be woken.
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

// Flush has a log engine do what it does after each call of the driver.
func (d *Disk) Flush() {
	if d.Wal != nil {
		d.Wal.Log.Flush()
	}
	if d.Flash != nil && d.Run.Events%4 == 0 { // at times too late for a write
		d.Flash.log.Tidy()
	}
}
