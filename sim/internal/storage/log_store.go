package storage

import (
	"errors"
	"slices"

	device "github.com/driftless-raft/driftless/internal/sim/disk"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/sim/internal/events"
	"github.com/driftless-raft/driftless/sim/internal/options"
	"github.com/driftless-raft/driftless/sim/internal/referencelog"
	"github.com/driftless-raft/driftless/sim/internal/runstate"
	"github.com/driftless-raft/driftless/storage/wal"
)

// A LogStore runs the servers' write-ahead log on a simulated device, and drives the log as storage/wal/README.md
// describes. The run's decisions determine when the device's operations complete, and which of them fail.
type LogStore struct {
	run     *runstate.RunState
	owner   *runstate.Process
	disk    *Disk
	Options wal.Options
	Device  *device.Disk
	Log     *wal.Log
	Refusal *wal.DamageError // why the log can't be opened, or nil
	Layout  Layout
	Touched bool // a fault has corrupted stored data since the log was last opened

	endMarkerDue bool   // an EndMarker event is queued
	wroteAt      uint64 // when the last write was given to the log

	Slowness      uint64 // the factor by which delays are multiplied until SlowUntil
	SlowUntil     uint64
	Tears         bool            // makes the power fail during the next sync
	MisdirectNext bool            // makes a sector of the next batch go to the wrong place
	Misdirected   device.Location // the location of the batch that has a misdirected sector
	Stale         device.Location // a sector for which a single read returns zeros

	Taking  bool          // a snapshot is being written to the device
	Taken   raft.Snapshot // the snapshot that is being written
	Through raft.Index    // the index up to which the log may be compacted once the snapshot is durable
	Since   uint64        // when the snapshot was taken
}

// endMarkerAfter is how long the log must be idle before it gets an end marker, which is an empty batch that proves to
// recovery that the previous batch was written completely.
const endMarkerAfter = 100 * options.Millisecond

// logSegmentBytes is the usual size of a segment. It is the smallest possible size, so that even short logs have
// several segments.
const logSegmentBytes = 64 << 10

// segmentBytes returns the size of a run's segment files. It exceeds logSegmentBytes if MaxMessageBytes allows large
// commands, because an entry must fit in one segment.
func segmentBytes(o *options.Options) uint32 {
	return logSegmentBytes * (1 + 2*o.MaxMessageBytes/logSegmentBytes)
}

// Draw implements [device.Choices].
func (s *LogStore) Draw(bound uint64) uint64 { return s.run.Decisions.Draw(bound) }

// format creates an empty store on an empty device.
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

// logBlockBytes is the size of the device's sectors and of the log's blocks.
const logBlockBytes = 512

// fates returns what a crash may do to an unsynced sector, according to the options.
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

// open recovers the log from the device, and updates DurableLog with the writes that survived. If the log is too
// damaged to be opened, open sets Refusal.
func (s *LogStore) open() {
	d := s.disk
	run := s.run
	s.endMarkerDue = false
	s.Taking = false
	s.Tears = false
	s.MisdirectNext = false
	s.Touched = false
	s.Refusal = nil
	s.Layout.Syncing = 0 // The reopened log numbers its operations from the start.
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
			run.Fail("store", "the log of server %d can't be opened: %v", s.owner.ID, err)
			return
		}
		run.Coverage[coverage.FailedSyncs]++
		s.Device.CrashProcess() // An I/O error has failed the start, so simulate a restart and try again.
	}
	if report.TornBytes > 0 {
		run.Coverage[coverage.TornBatches]++
		run.Tracef(s.owner, "has half a write at the end of its log, and leaves it out")
	}
	run.Coverage[coverage.RepairedHeaders] += report.Copies
	d.Storage = s.Log
	d.Unrecoverable = false
	d.advance()
	s.checkRecovery(d, report)
}

// checkRecovery checks that the number of the recovered log's last durable write is the number that the Disk expects.
// It also checks that the log reports lost data only for entries that a fault has damaged.
func (s *LogStore) checkRecovery(d *Disk, report *wal.Report) {
	run := s.run
	if number, _ := s.Log.Durable(); number != d.Number {
		run.Fail("store", "the store of server %d has kept %d writes, of which %d were durable", s.owner.ID, number, d.Number)
	}
	for _, index := range report.Damaged {
		file, offset, size, _ := s.Log.Body(index)
		stale := s.Stale.File == file && s.Stale.Offset < offset+uint64(size) && offset < s.Stale.Offset+logBlockBytes
		if !stale && !slices.Contains(d.LostBodies, index) && !s.Device.IsCorrupt(file, offset, uint64(size)) {
			s.failForLostBody(index)
		}
	}
	d.LostBodies = append(d.LostBodies[:0], report.Damaged...)
	s.Stale = device.Location{}
}

// failForLostBody fails the run because the log has lost a body that no fault has damaged.
func (s *LogStore) failForLostBody(index raft.Index) {
	s.run.Fail("store", "the store of server %d has lost the body of entry %d, although nothing happened to it", s.owner.ID, index)
}

// crash simulates either a crash of the process, which keeps the page cache, or a power failure. It then reopens the
// log.
func (s *LogStore) crash() {
	run := s.run
	s.spareLastBatch()
	before := s.Device.Losses()
	switch {
	case s.Tears:
		s.Device.CrashMidWrite()
	case s.Draw(2) == 0:
		s.Device.CrashProcess()
		if run.Options.FailedSyncs > 0 && !run.Healed && s.Draw(8) == 7 {
			s.Device.Fail(wal.Sync) // The first sync after the restart fails.
		}
	default:
		s.Device.Crash()
	}
	after := s.Device.Losses()
	run.Coverage[coverage.LostSectors] += after.Lost - before.Lost
	run.Coverage[coverage.TornSectors] += after.Torn - before.Torn
	run.Coverage[coverage.GarbageSectors] += after.Garbage - before.Garbage
	s.open()
}

// CanStart reports whether the log can be opened. It reopens the log first if a fault has corrupted stored data since
// the log was last opened. If the result is false, the server can start only with an empty disk.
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

// Submit implements [wal.Executor]. While the server is down, the operation waits for [LogStore.SchedulePending].
func (s *LogStore) Submit(o wal.Operation) {
	s.Device.Submit(o)
	s.Layout.submitted(&o)
	if s.owner.Up {
		s.schedule(&o)
	}
}

// schedule queues the event that completes a file operation. A sync takes a random time, and any other operation takes
// a short, fixed time. A slow or hung disk adds to both times.
func (s *LogStore) schedule(o *wal.Operation) {
	run := s.run
	server := s.owner
	delay := run.Options.DiskDelayMin / 4
	if o.Kind == wal.Sync || o.Kind == wal.SyncDirectory {
		delay = run.Decisions.Between(run.Options.DiskDelayMin, run.Options.DiskDelayMax) + run.SlownessOf(server).Sync
	}
	if run.Now < s.SlowUntil {
		delay *= s.Slowness
	}
	at := max(run.Now, s.disk.HungUntil) + delay
	run.Queue.Push(events.Event{At: at, Kind: events.DiskComplete, Server: server.Slot, Boot: server.Boot, Value: o.Number})
}

// complete performs the file operation with the given number, after performing any earlier operations that wait on the
// same file. It reports whether the driver must be woken, because a write has become durable or the log has failed.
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
			panic(s.owner) // This crashes the server, as Process.CrashPoint does.
		}
		_, err := s.perform(o)
		s.countFailure(&o, err)
		if err == nil {
			s.Layout.synced(o.Number)
		}
		s.Log.Complete(o.Number, err)
	}
	if s.Log.Room().Entries == 0 && !s.endMarkerDue {
		s.markEndSoon() // MarkLogEnd makes the log try again to allocate space.
	}
	now, code := s.Log.Durable()
	return now > durable || code != raft.OK
}

// firstBefore returns the earliest waiting operation on the same file as the operation with the given number, which may
// be that operation itself. It returns nil if no operation with that number is waiting.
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

// drain flushes the log, and completes all its operations at once.
func (s *LogStore) drain() {
	s.Log.Flush()
	for len(s.Device.Waiting()) > 0 {
		s.complete(s.Device.Waiting()[0].Number)
	}
}

// wrote records the time of a write and, if the server is up, makes sure that a call of MarkLogEnd is scheduled.
func (s *LogStore) wrote() {
	s.wroteAt = s.run.Now
	if !s.endMarkerDue && s.owner.Up {
		s.markEndSoon()
	}
}

// markEndSoon queues the event that calls MarkLogEnd, for the time when the log will have been idle for long enough.
func (s *LogStore) markEndSoon() {
	s.endMarkerDue = true
	run := s.run
	server := s.owner
	at := max(run.Now+options.Millisecond, s.wroteAt+endMarkerAfter)
	run.Queue.Push(events.Event{At: at, Kind: events.EndMarker, Server: server.Slot, Boot: server.Boot})
}

// MarkLogEnd asks the log for an end marker ([wal.Log.WriteEndMarker]) if nothing was written for endMarkerAfter. If
// the disk was full, that request also makes the log try again to allocate space. MarkLogEnd schedules itself again
// while writes are pending, or while the log needs a marker or has no room.
func (s *LogStore) MarkLogEnd() {
	run := s.run
	s.endMarkerDue = false
	if run.Now >= s.wroteAt+endMarkerAfter {
		if s.Log.NeedsEndMarker() {
			run.Coverage[coverage.EndMarkers]++
		}
		s.Log.WriteEndMarker()
		s.wroteAt = run.Now
	}
	var stored raft.Stored
	s.Log.Stored(&stored)
	if durable, _ := s.Log.Durable(); durable < stored.Written || s.Log.NeedsEndMarker() || s.Log.Room().Entries == 0 {
		s.markEndSoon()
	}
}

// AwaitSnapshot remembers a snapshot that is being written, so that the server can pass it to Driver.Compact once it is
// durable.
func (s *LogStore) AwaitSnapshot(taken *raft.Snapshot, through raft.Index) {
	s.Taking = true
	s.Taken = *taken
	s.Through = through
	s.Since = s.run.Now
}

// VerifyEntries checks that the durable entries read back as they were written, except for the entries in LostBodies.
func (s *LogStore) VerifyEntries(d *Disk) {
	run := s.run
	for index := d.DurableLog.Base + 1; index <= d.DurableLog.Last; {
		count := s.Log.Entries(index, d.DurableLog.Last, 1<<30, run.Scratch[:])
		for i := range run.Scratch[:count] {
			e := &run.Scratch[i]
			written := d.DurableLog.At(e.Index)
			if referencelog.HashEntry(d.DurableLog.At(e.Index-1).Hash, e) != written.Hash || e.Term != written.Term {
				run.Fail("store", "the store of server %d returns an entry %d that differs from what was written", s.owner.ID, e.Index)
				return
			}
		}
		if count == 0 {
			if !slices.Contains(d.LostBodies, index) {
				s.failForLostBody(index)
				return
			}
			count = 1
		}
		index += raft.Index(count)
	}
}
