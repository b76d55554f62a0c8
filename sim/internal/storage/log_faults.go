package storage

import (
	"errors"
	"slices"

	device "github.com/driftless-raft/driftless/internal/sim/disk"
	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/storage/wal"
)

// CorruptBody tries to destroy the data of an entry on the device, and reports whether it did. losable says which
// entries may be damaged. CorruptBody damages either one byte of the data or, if every entry in that byte's sector may
// be damaged, the whole sector.
func (s *LogStore) CorruptBody(index raft.Index, losable func(raft.Index) bool) bool {
	d := s.disk
	file, offset, size, placed := s.Log.Body(index)
	if !placed || size == 0 || !s.Layout.Proves(file, offset) || !s.mayLoseBody(index, losable) {
		return false
	}
	s.Touched = true
	offset += s.Draw(uint64(size))
	sector := offset / logBlockBytes * logBlockBytes
	shared := s.entriesIn(d, file, sector)
	if s.Draw(2) == 0 || slices.ContainsFunc(shared, func(index raft.Index) bool { return !s.mayLoseBody(index, losable) }) {
		d.MarkBodyLost(index)
		s.Device.FlipBits(file, offset, byte(1+s.Draw(255)))
		return true
	}
	for _, index := range shared {
		d.MarkBodyLost(index)
	}
	if s.run.Options.TransientCorruption == 0 || s.Draw(2) == 0 {
		s.Device.FailReads(file, sector)
		return true
	}
	s.run.Coverage[coverage.TransientCorruptions]++
	s.Device.ReadZerosOnce(file, sector)
	s.Stale = device.Location{File: file, Offset: sector}
	return true
}

// mayLoseBody reports whether a fault may destroy an entry's data. That is the case if the run allows unsurvivable
// damage, if the data is already lost, or if losable allows the loss.
func (s *LogStore) mayLoseBody(index raft.Index, losable func(raft.Index) bool) bool {
	return s.run.Options.UnsurvivableDamage || slices.Contains(s.disk.LostBodies, index) || losable(index)
}

// entriesIn lists the entries whose bodies overlap a sector.
func (s *LogStore) entriesIn(d *Disk, file wal.File, sector uint64) []raft.Index {
	var found []raft.Index
	for index := d.WrittenLog.Base + 1; index <= d.WrittenLog.Last; index++ {
		in, offset, size, _ := s.Log.Body(index)
		if in == file && size > 0 && offset < sector+logBlockBytes && sector < offset+uint64(size) {
			found = append(found, index)
		}
	}
	return found
}

// Corrupt either flips bits in the byte at an offset, or makes the sector that contains the byte unreadable.
func (s *LogStore) Corrupt(file wal.File, offset uint64) {
	s.Touched = true
	if s.Draw(2) == 0 {
		s.Device.FlipBits(file, offset, byte(1+s.Draw(255)))
	} else {
		s.Device.FailReads(file, offset)
	}
}

// CorruptIdentityFile damages the identity file, which shows that the directory has held a store.
func (s *LogStore) CorruptIdentityFile() {
	file := wal.File{Kind: wal.IdentityFile}
	if size, err := s.Device.Size(file); err == nil && size > 0 {
		s.run.Coverage[coverage.CorruptIdentityFiles]++
		s.Corrupt(file, s.Draw(size))
	}
}

// markUnrecoverable sets Disk.Unrecoverable if the cluster can survive the loss of a disk, or if the run allows
// unsurvivable damage. It reports whether it did.
func (s *LogStore) markUnrecoverable() bool {
	if !s.run.Options.UnsurvivableDamage && !s.disk.Host.MayLoseDisk() {
		return false
	}
	s.disk.Unrecoverable = true
	return true
}

// CorruptHeaders damages both copies of a batch's header, if the cluster may lose this disk. The log can then no longer
// be opened.
func (s *LogStore) CorruptHeaders() {
	if b := s.ChooseProvenBatch(); b != nil && s.markUnrecoverable() {
		s.run.Coverage[coverage.LostHeaders]++
		at := s.Draw(b.HeaderBytes)
		s.Corrupt(b.File, b.Offset+at)
		s.Corrupt(b.File, b.Offset+b.Bytes-b.HeaderBytes+at)
	}
}

// CorruptSnapshot damages a snapshot file, if the cluster may lose this disk. A store can't repair its snapshot.
func (s *LogStore) CorruptSnapshot() {
	files, _ := s.Device.List()
	for _, file := range files {
		size, _ := s.Device.Size(file)
		if file.Kind == wal.SnapshotFile && size > 0 && s.markUnrecoverable() {
			s.run.Coverage[coverage.CorruptSnapshots]++
			s.Corrupt(file, s.Draw(size))
			return
		}
	}
}

// ChooseProvenBatch chooses one of the newest 64 batches of [Layout.Proven]. It returns nil if there is no such batch,
// or if compaction has removed the chosen batch's file.
func (s *LogStore) ChooseProvenBatch() *Batch {
	proven := s.Layout.Proven()
	if len(proven) == 0 {
		return nil
	}
	b := &proven[len(proven)-1-int(s.Draw(uint64(min(len(proven), 64))))]
	if _, err := s.Device.Size(b.File); err != nil {
		return nil
	}
	return b
}

// ChooseUnusedByte chooses a byte after the end of the log, either in the last segment or in the preallocated next
// segment. It returns nil if it finds no such byte.
func (s *LogStore) ChooseUnusedByte() *device.Location {
	n := len(s.Layout.Batches)
	if n == 0 {
		return nil
	}
	last := &s.Layout.Batches[n-1]
	file := last.File
	from := last.Offset + last.Bytes
	if s.Draw(2) == 1 {
		file.Number = file.Number + 1
		from = 0
	}
	size, err := s.Device.Size(file)
	if err != nil || size <= from {
		return nil
	}
	return &device.Location{File: file, Offset: from + s.Draw(size-from)}
}

// Scrub reads the entries in LostBodies, because the log notices corrupt data only when it reads that data.
func (s *LogStore) Scrub(d *Disk) {
	run := s.run
	for _, index := range d.LostBodies {
		s.Log.Entries(index, index, 1<<30, run.Scratch[:1])
	}
}

// countFailure updates the coverage counters if a file operation has failed. It also adds the failure to the trace,
// unless the cause was a full disk.
func (s *LogStore) countFailure(o *wal.Operation, err error) {
	run := s.run
	switch {
	case err == nil:
	case errors.Is(err, wal.ErrNoSpace):
		run.Coverage[coverage.OperationsWithoutSpace]++
	case o.Kind == wal.Sync || o.Kind == wal.SyncDirectory:
		run.Coverage[coverage.FailedSyncs]++
		run.Tracef(s.owner, "has a disk that fails a sync")
	default:
		run.Coverage[coverage.FailedWrites]++
		run.Tracef(s.owner, "has a disk that fails a write or another file operation")
	}
}

// perform performs a file operation on the device. If MisdirectNext is set and the operation writes a batch, one sector
// may be dropped or go to the wrong place.
func (s *LogStore) perform(o wal.Operation) (uint64, error) {
	if s.MisdirectNext && o.Number+1 == s.Layout.Syncing {
		s.MisdirectNext = false
		if offset, allowed := s.chooseMisdirected(); allowed {
			return s.misdirect(&o, offset)
		}
	}
	return s.Device.Perform(o.Number)
}

// chooseMisdirected chooses a sector of the newest batch, and reports whether the sector may be misdirected. That is
// allowed only during the fault phase, and only if a copy of the batch's header stays intact. Unless the run allows
// unsurvivable damage, Host.MayDamage must also agree.
func (s *LogStore) chooseMisdirected() (offset uint64, allowed bool) {
	run := s.run
	b := &s.Layout.Batches[len(s.Layout.Batches)-1]
	offset = b.Offset + s.Draw(b.Bytes/logBlockBytes)*logBlockBytes
	switch {
	case run.Healed || !b.keepsHeaderCopy(offset):
		return 0, false
	case run.Options.UnsurvivableDamage:
		return offset, true
	}
	return offset, s.disk.Host.MayDamage()
}

// misdirect writes a batch except for the sector at offset. That sector is either dropped, or written over unused space
// or over one copy of an earlier batch's header.
func (s *LogStore) misdirect(o *wal.Operation, offset uint64) (uint64, error) {
	run := s.run
	var to *device.Location
	switch s.Draw(4) {
	case 0:
		run.Coverage[coverage.LostWrites]++
	case 1:
		if b := s.ChooseProvenBatch(); b != nil {
			to = &device.Location{File: b.File, Offset: b.RedundantHeader()}
		}
	default:
		to = s.ChooseUnusedByte()
	}
	if to != nil {
		run.Coverage[coverage.MisdirectedWrites]++
	}
	run.Tracef(s.owner, "has a disk that misdirects or drops a sector of a write")
	s.Misdirected = device.Location{File: o.File, Offset: s.Layout.Batches[len(s.Layout.Batches)-1].Offset}
	for _, index := range s.entriesIn(s.disk, o.File, offset) {
		s.disk.MarkBodyLost(index)
	}
	return s.Device.Misdirect(o.Number, offset, to)
}

// spareLastBatch undoes the damage of a misdirected write unless a durable batch follows the damaged batch. Without
// such a later batch, recovery could not distinguish the damage from a torn write.
func (s *LogStore) spareLastBatch() {
	if s.Misdirected != (device.Location{}) && !s.Layout.Proves(s.Misdirected.File, s.Misdirected.Offset) {
		s.Device.ClearCorruption(s.Misdirected.File, s.Misdirected.Offset)
	}
	s.Misdirected = device.Location{}
}
