package storage

import (
	"errors"
	"slices"

	"github.com/driftless-raft/driftless/raft"
	device "github.com/driftless-raft/driftless/sim/disk"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/runstate"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A LogStore is the log engine that servers run on, on a simulated device, driven as
// docs/internals/wal.md says. The run decides what the device does, and when.
type LogStore struct {
	run     *runstate.RunState
	owner   *runstate.Process
	disk    *Disk
	Options wal.Options
	Device  *device.Disk
	Log     *wal.Log
	Refusal *wal.DamageError // why the log can't be opened, or nil
	Layout  Layout
	Touched bool // something was damaged since it was opened

	endMarkerDue bool   // its event is queued
	wroteAt      uint64 // when the last write was given to the log

	Slowness      uint64 // the factor on all delays
	SlowUntil     uint64
	Tears         bool            // the power fails before the next sync is complete
	MisdirectNext bool            // a sector of the next batch is misdirected
	Misdirected   device.Location // the batch with a misdirected sector
	Stale         device.Location // a sector that one read finds as it was before it was written

	Taking  bool // a snapshot is on its way to the device
	Taken   raft.Snapshot
	Through raft.Index // up to where the log may go then
	Since   uint64     // when it was put aside
}

// endMarkerAfter is how long nothing is written before the log gets an end marker.
const endMarkerAfter = 100 * options.Millisecond

// logSegmentBytes is the size of a segment: the smallest possible, so that logs have
// several.
const logSegmentBytes = 64 << 10

// segmentBytes is the size of a run's: larger where the commands of a custom workload would
// not fit, because an entry never spans segments.
func segmentBytes(o *options.Options) uint32 {
	return logSegmentBytes * (1 + 2*o.MaxMessageBytes/logSegmentBytes)
}

// Draw implements [device.Choices].
func (l *LogStore) Draw(bound uint64) uint64 { return l.run.Decisions.Draw(bound) }

// format begins an empty store on an empty device.
func (l *LogStore) format() {
	o := &l.run.Options
	l.Options = wal.Options{
		Entries: o.StoreEntries, Bytes: o.StoreBytes, SegmentBytes: segmentBytes(o), BlockBytes: logBlockBytes,
		CacheBytes: o.LogCacheBytes, Salt: l.Draw(1 << 62),
	}
	if l.Device == nil {
		l.Device = device.New(device.Options{}, l)
	}
	l.Layout.reset()
	l.SlowUntil, l.Misdirected, l.Stale = 0, device.Location{}, device.Location{}
	l.Device.Reset(device.Options{SectorBytes: logBlockBytes, Fates: fates(o)})
	l.open()
}

// logBlockBytes is what the device writes at once.
const logBlockBytes = 512

// fates are those that the options allow to unsynced sectors.
func fates(o *options.Options) (fates device.Fate) {
	if o.LostSectors {
		fates |= device.Lost
	}
	if o.TornSectors {
		fates |= device.Torn
	}
	if o.GarbageSectors {
		fates |= device.Garbage
	}
	return fates
}

// open opens what is on the device, and updates the reference logs to what was kept.
// A log that can't be opened says why.
func (l *LogStore) open() {
	d, w := l.disk, l.run
	l.endMarkerDue, l.Taking, l.Tears, l.MisdirectNext, l.Touched, l.Refusal = false, false, false, false, false, nil
	l.Layout.Syncing = 0 // operations are numbered anew
	var report *wal.Report
	for failures := 0; ; failures++ {
		log, found, err := wal.Open(l.Options, l.Device, l)
		if err == nil {
			l.Log, report = log, found
			break
		}
		if errors.As(err, &l.Refusal) {
			return
		}
		if failures == 3 {
			w.Fail("store", "the log of server %d can't be opened: %v", l.owner.ID, err)
			return
		}
		w.Coverage[coverage.FailedSyncs]++
		l.Device.CrashProcess() // the operator restarts the server
	}
	if report.TornBytes > 0 {
		w.Coverage[coverage.TornBatches]++
		w.Tracef(l.owner, "has half a write at the end of its log, and leaves it out")
	}
	w.Coverage[coverage.RepairedHeaders] += report.Copies
	d.Storage, d.Unrecoverable = l.Log, false
	d.advance()
	l.checkRecovery(d, report)
}

// checkRecovery checks that as many writes are left as were durable, and no more than there
// were; and that no body is lost but those that were damaged.
func (l *LogStore) checkRecovery(d *Disk, report *wal.Report) {
	w := l.run
	if number, _ := l.Log.Durable(); number != d.Number {
		w.Fail("store", "the store of server %d has kept %d writes, of which %d were durable", l.owner.ID, number, d.Number)
	}
	for _, index := range report.Damaged {
		file, offset, size, _ := l.Log.Body(index)
		stale := l.Stale.File == file && l.Stale.Offset < offset+uint64(size) && offset < l.Stale.Offset+logBlockBytes
		if !stale && !slices.Contains(d.LostBodies, index) && !l.Device.IsCorrupt(file, offset, uint64(size)) {
			w.Fail("store", "the store of server %d has lost the body of entry %d, although nothing happened to it", l.owner.ID, index)
		}
	}
	d.LostBodies = append(d.LostBodies[:0], report.Damaged...)
	l.Stale = device.Location{}
}

// crash crashes the process or the whole machine, and reopens the log.
func (l *LogStore) crash() {
	w := l.run
	l.spareLastBatch()
	before := l.Device.Losses()
	switch {
	case l.Tears:
		l.Device.CrashMidWrite()
	case l.Draw(2) == 0:
		l.Device.CrashProcess()
		if w.Options.FailedSyncs > 0 && !w.Healed && l.Draw(8) == 7 {
			l.Device.Fail(wal.Sync) // the first after the restart
		}
	default:
		l.Device.Crash()
	}
	after := l.Device.Losses()
	w.Coverage[coverage.LostSectors] += after.Lost - before.Lost
	w.Coverage[coverage.TornSectors] += after.Torn - before.Torn
	w.Coverage[coverage.GarbageSectors] += after.Garbage - before.Garbage
	l.open()
}

// CanStart reports whether the server can start: on what a crash has left, or, if that
// was damaged beyond use, with an empty disk.
func (l *LogStore) CanStart() bool {
	if l.Touched {
		l.Device.CrashProcess()
		l.open()
	}
	return l.Refusal == nil
}

// SchedulePending schedules the operations that the log submitted while its server was down.
func (l *LogStore) SchedulePending() {
	for _, o := range l.Device.Waiting() {
		l.schedule(&o)
	}
	l.wroteAt = l.run.Now
	l.markEndSoon()
}

// Submit implements [wal.Executor]. While a server is down nothing happens.
func (l *LogStore) Submit(o wal.Operation) {
	l.Device.Submit(o)
	l.Layout.submitted(&o)
	if l.owner.Up {
		l.schedule(&o)
	}
}

// schedule has an operation be complete some time later. A sync takes the longest.
func (l *LogStore) schedule(o *wal.Operation) {
	w, s := l.run, l.owner
	delay := w.Options.DiskDelayMin / 4
	if o.Kind == wal.Sync || o.Kind == wal.SyncDirectory {
		delay = w.Decisions.Between(w.Options.DiskDelayMin, w.Options.DiskDelayMax) + w.SlownessOf(s).Sync
	}
	if w.Now < l.SlowUntil {
		delay *= l.Slowness
	}
	at := max(w.Now, l.disk.HungUntil) + delay
	w.Queue.Push(events.Event{At: at, Kind: events.DiskComplete, Server: s.Slot, Boot: s.Boot, Value: o.Number})
}

// complete performs an operation, after earlier ones on the same file, and reports whether the
// driver must be woken.
func (l *LogStore) complete(number uint64) bool {
	durable, _ := l.Log.Durable()
	for done := false; !done; {
		first := l.firstBefore(number)
		if first == nil {
			return false
		}
		o := *first
		done = o.Number == number
		if l.Tears && o.Kind == wal.Sync {
			panic(l.owner) // as CrashPoint does
		}
		_, err := l.perform(o)
		l.countFailure(&o, err)
		if err == nil {
			l.Layout.synced(o.Number)
		}
		l.Log.Complete(o.Number, err)
	}
	if l.Log.Room().Entries == 0 && !l.endMarkerDue {
		l.markEndSoon() // which asks again for space
	}
	now, code := l.Log.Durable()
	return now > durable || code != raft.OK
}

// firstBefore is the first operation that waits on the file of another, or that one;
// nil if that one does not wait.
func (l *LogStore) firstBefore(number uint64) *wal.Operation {
	waiting := l.Device.Waiting()
	for i := range waiting {
		if waiting[i].Number != number {
			continue
		}
		for j := range waiting[:i] {
			if waiting[j].File == waiting[i].File {
				return &waiting[j]
			}
		}
		return &waiting[i]
	}
	return nil
}

// drain carries everything out at once.
func (l *LogStore) drain() {
	l.Log.Flush()
	for len(l.Device.Waiting()) > 0 {
		l.complete(l.Device.Waiting()[0].Number)
	}
}

// wrote notes that something was written, after which the log needs an end marker.
func (l *LogStore) wrote() {
	l.wroteAt = l.run.Now
	if !l.endMarkerDue && l.owner.Up {
		l.markEndSoon()
	}
}

func (l *LogStore) markEndSoon() {
	l.endMarkerDue = true
	w, s := l.run, l.owner
	w.Queue.Push(events.Event{At: max(w.Now+options.Millisecond, l.wroteAt+endMarkerAfter), Kind: events.EndMarker, Server: s.Slot, Boot: s.Boot})
}

// MarkLogEnd writes an end marker, if nothing was written for a while. It also
// asks for space again if there was none.
func (l *LogStore) MarkLogEnd() {
	w := l.run
	l.endMarkerDue = false
	if w.Now >= l.wroteAt+endMarkerAfter {
		if l.Log.NeedsEndMarker() {
			w.Coverage[coverage.EndMarkers]++
		}
		l.Log.WriteEndMarker()
		l.wroteAt = w.Now
	}
	var stored raft.Stored
	l.Log.Stored(&stored)
	if durable, _ := l.Log.Durable(); durable < stored.Written || l.Log.NeedsEndMarker() || l.Log.Room().Entries == 0 {
		l.markEndSoon()
	}
}

// AwaitSnapshot keeps a snapshot until it is durable and can be passed to the driver.
func (l *LogStore) AwaitSnapshot(taken *raft.Snapshot, through raft.Index) {
	l.Taking, l.Taken, l.Through, l.Since = true, *taken, through, l.run.Now
}

// VerifyEntries checks that all entries read back as written, except those whose bodies are known
// to be lost.
func (l *LogStore) VerifyEntries(d *Disk) {
	w := l.run
	for index := d.DurableLog.Base + 1; index <= d.DurableLog.Last; {
		count := l.Log.Entries(index, d.DurableLog.Last, 1<<30, w.Scratch[:])
		for i := range w.Scratch[:count] {
			e := &w.Scratch[i]
			if referencelog.HashEntry(d.DurableLog.At(e.Index-1).Hash, e) != d.DurableLog.At(e.Index).Hash || e.Term != d.DurableLog.At(e.Index).Term {
				w.Fail("store", "the store of server %d gives another entry %d than was written", l.owner.ID, e.Index)
				return
			}
		}
		if count == 0 {
			if !slices.Contains(d.LostBodies, index) {
				w.Fail("store", "the store of server %d has lost the body of entry %d, although nothing happened to it", l.owner.ID, index)
				return
			}
			count = 1
		}
		index += raft.Index(count)
	}
}
