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
func (s *LogStore) Draw(bound uint64) uint64 { return s.run.Decisions.Draw(bound) }

// format begins an empty store on an empty device.
func (s *LogStore) format() {
	o := &s.run.Options
	s.Options = wal.Options{
		Entries: o.StoreEntries, Bytes: o.StoreBytes, SegmentBytes: segmentBytes(o), BlockBytes: logBlockBytes,
		CacheBytes: o.LogCacheBytes, Salt: s.Draw(1 << 62),
	}
	if s.Device == nil {
		s.Device = device.New(device.Options{}, s)
	}
	s.Layout.reset()
	s.SlowUntil = 0
	s.Misdirected = device.Location{}
	s.Stale = device.Location{}
	s.Device.Reset(device.Options{SectorBytes: logBlockBytes, Fates: fates(o)})
	s.open()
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
func (s *LogStore) open() {
	d := s.disk
	w := s.run
	s.endMarkerDue = false
	s.Taking = false
	s.Tears = false
	s.MisdirectNext = false
	s.Touched = false
	s.Refusal = nil
	s.Layout.Syncing = 0 // operations are numbered anew
	var report *wal.Report
	for failures := 0; ; failures++ {
		log, found, err := wal.Open(s.Options, s.Device, s)
		if err == nil {
			s.Log = log
			report = found
			break
		}
		if errors.As(err, &s.Refusal) {
			return
		}
		if failures == 3 {
			w.Fail("store", "the log of server %d can't be opened: %v", s.owner.ID, err)
			return
		}
		w.Coverage[coverage.FailedSyncs]++
		s.Device.CrashProcess() // the operator restarts the server
	}
	if report.TornBytes > 0 {
		w.Coverage[coverage.TornBatches]++
		w.Tracef(s.owner, "has half a write at the end of its log, and leaves it out")
	}
	w.Coverage[coverage.RepairedHeaders] += report.Copies
	d.Storage = s.Log
	d.Unrecoverable = false
	d.advance()
	s.checkRecovery(d, report)
}

// checkRecovery checks that as many writes are left as were durable, and no more than there
// were; and that no body is lost but those that were damaged.
func (s *LogStore) checkRecovery(d *Disk, report *wal.Report) {
	w := s.run
	if number, _ := s.Log.Durable(); number != d.Number {
		w.Fail("store", "the store of server %d has kept %d writes, of which %d were durable", s.owner.ID, number, d.Number)
	}
	for _, index := range report.Damaged {
		file, offset, size, _ := s.Log.Body(index)
		stale := s.Stale.File == file && s.Stale.Offset < offset+uint64(size) && offset < s.Stale.Offset+logBlockBytes
		if !stale && !slices.Contains(d.LostBodies, index) && !s.Device.IsCorrupt(file, offset, uint64(size)) {
			w.Fail("store", "the store of server %d has lost the body of entry %d, although nothing happened to it", s.owner.ID, index)
		}
	}
	d.LostBodies = append(d.LostBodies[:0], report.Damaged...)
	s.Stale = device.Location{}
}

// crash crashes the process or the whole machine, and reopens the log.
func (s *LogStore) crash() {
	w := s.run
	s.spareLastBatch()
	before := s.Device.Losses()
	switch {
	case s.Tears:
		s.Device.CrashMidWrite()
	case s.Draw(2) == 0:
		s.Device.CrashProcess()
		if w.Options.FailedSyncs > 0 && !w.Healed && s.Draw(8) == 7 {
			s.Device.Fail(wal.Sync) // the first after the restart
		}
	default:
		s.Device.Crash()
	}
	after := s.Device.Losses()
	w.Coverage[coverage.LostSectors] += after.Lost - before.Lost
	w.Coverage[coverage.TornSectors] += after.Torn - before.Torn
	w.Coverage[coverage.GarbageSectors] += after.Garbage - before.Garbage
	s.open()
}

// CanStart reports whether the server can start: on what a crash has left, or, if that
// was damaged beyond use, with an empty disk.
func (s *LogStore) CanStart() bool {
	if s.Touched {
		s.Device.CrashProcess()
		s.open()
	}
	return s.Refusal == nil
}

// SchedulePending schedules the operations that the log submitted while its server was down.
func (s *LogStore) SchedulePending() {
	for _, o := range s.Device.Waiting() {
		s.schedule(&o)
	}
	s.wroteAt = s.run.Now
	s.markEndSoon()
}

// Submit implements [wal.Executor]. While a server is down nothing happens.
func (s *LogStore) Submit(o wal.Operation) {
	s.Device.Submit(o)
	s.Layout.submitted(&o)
	if s.owner.Up {
		s.schedule(&o)
	}
}

// schedule has an operation be complete some time later. A sync takes the longest.
func (s *LogStore) schedule(o *wal.Operation) {
	w := s.run
	server := s.owner
	delay := w.Options.DiskDelayMin / 4
	if o.Kind == wal.Sync || o.Kind == wal.SyncDirectory {
		delay = w.Decisions.Between(w.Options.DiskDelayMin, w.Options.DiskDelayMax) + w.SlownessOf(server).Sync
	}
	if w.Now < s.SlowUntil {
		delay *= s.Slowness
	}
	at := max(w.Now, s.disk.HungUntil) + delay
	w.Queue.Push(events.Event{At: at, Kind: events.DiskComplete, Server: server.Slot, Boot: server.Boot, Value: o.Number})
}

// complete performs an operation, after earlier ones on the same file, and reports whether the
// driver must be woken.
func (s *LogStore) complete(number uint64) bool {
	durable, _ := s.Log.Durable()
	for done := false; !done; {
		first := s.firstBefore(number)
		if first == nil {
			return false
		}
		o := *first
		done = o.Number == number
		if s.Tears && o.Kind == wal.Sync {
			panic(s.owner) // as CrashPoint does
		}
		_, err := s.perform(o)
		s.countFailure(&o, err)
		if err == nil {
			s.Layout.synced(o.Number)
		}
		s.Log.Complete(o.Number, err)
	}
	if s.Log.Room().Entries == 0 && !s.endMarkerDue {
		s.markEndSoon() // which asks again for space
	}
	now, code := s.Log.Durable()
	return now > durable || code != raft.OK
}

// firstBefore is the first operation that waits on the file of another, or that one;
// nil if that one does not wait.
func (s *LogStore) firstBefore(number uint64) *wal.Operation {
	waiting := s.Device.Waiting()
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
func (s *LogStore) drain() {
	s.Log.Flush()
	for len(s.Device.Waiting()) > 0 {
		s.complete(s.Device.Waiting()[0].Number)
	}
}

// wrote notes that something was written, after which the log needs an end marker.
func (s *LogStore) wrote() {
	s.wroteAt = s.run.Now
	if !s.endMarkerDue && s.owner.Up {
		s.markEndSoon()
	}
}

func (s *LogStore) markEndSoon() {
	s.endMarkerDue = true
	w := s.run
	server := s.owner
	w.Queue.Push(events.Event{At: max(w.Now+options.Millisecond, s.wroteAt+endMarkerAfter), Kind: events.EndMarker, Server: server.Slot, Boot: server.Boot})
}

// MarkLogEnd writes an end marker, if nothing was written for a while. It also
// asks for space again if there was none.
func (s *LogStore) MarkLogEnd() {
	w := s.run
	s.endMarkerDue = false
	if w.Now >= s.wroteAt+endMarkerAfter {
		if s.Log.NeedsEndMarker() {
			w.Coverage[coverage.EndMarkers]++
		}
		s.Log.WriteEndMarker()
		s.wroteAt = w.Now
	}
	var stored raft.Stored
	s.Log.Stored(&stored)
	if durable, _ := s.Log.Durable(); durable < stored.Written || s.Log.NeedsEndMarker() || s.Log.Room().Entries == 0 {
		s.markEndSoon()
	}
}

// AwaitSnapshot keeps a snapshot until it is durable and can be passed to the driver.
func (s *LogStore) AwaitSnapshot(taken *raft.Snapshot, through raft.Index) {
	s.Taking = true
	s.Taken = *taken
	s.Through = through
	s.Since = s.run.Now
}

// VerifyEntries checks that all entries read back as written, except those whose bodies are known
// to be lost.
func (s *LogStore) VerifyEntries(d *Disk) {
	w := s.run
	for index := d.DurableLog.Base + 1; index <= d.DurableLog.Last; {
		count := s.Log.Entries(index, d.DurableLog.Last, 1<<30, w.Scratch[:])
		for i := range w.Scratch[:count] {
			e := &w.Scratch[i]
			if referencelog.HashEntry(d.DurableLog.At(e.Index-1).Hash, e) != d.DurableLog.At(e.Index).Hash || e.Term != d.DurableLog.At(e.Index).Term {
				w.Fail("store", "the store of server %d gives another entry %d than was written", s.owner.ID, e.Index)
				return
			}
		}
		if count == 0 {
			if !slices.Contains(d.LostBodies, index) {
				w.Fail("store", "the store of server %d has lost the body of entry %d, although nothing happened to it", s.owner.ID, index)
				return
			}
			count = 1
		}
		index += raft.Index(count)
	}
}
