package storage

import (
	"errors"
	"slices"

	"github.com/driftless-raft/driftless/raft"
	device "github.com/driftless-raft/driftless/sim/disk"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/storage/wal"
)

// CorruptBody destroys the body of an entry on the device, and reports whether it did. It damages either one byte of
// the body, or a whole sector if losable allows that for every entry in the sector.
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

// mayLoseBody reports whether a fault may destroy an entry's body: if the run allows unsurvivable damage, if the body
// is already lost, or if losable, which applies damage limit 2, allows the loss.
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

// markUnrecoverable marks the disk as lost and returns true, if the damage limits allow that.
func (s *LogStore) markUnrecoverable() bool {
	if !s.run.Options.UnsurvivableDamage && !s.disk.Host.MayLoseDisk() {
		return false
	}
	s.disk.Unrecoverable = true
	return true
}

// CorruptHeaders damages both copies of a batch's header, so that the server loses its whole disk.
func (s *LogStore) CorruptHeaders() {
	if b := s.ChooseProvenBatch(); b != nil && s.markUnrecoverable() {
		s.run.Coverage[coverage.LostHeaders]++
		at := s.Draw(b.HeaderBytes)
		s.Corrupt(b.File, b.Offset+at)
		s.Corrupt(b.File, b.Offset+b.Bytes-b.HeaderBytes+at)
	}
}

// CorruptSnapshot damages a snapshot, so that the server loses its whole disk.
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

// Scrub reads the corrupt bodies so that the log notices them, as an operator's scrub would.
func (s *LogStore) Scrub(d *Disk) {
	run := s.run
	for _, index := range d.LostBodies {
		s.Log.Entries(index, index, 1<<30, run.Scratch[:1])
	}
}

// countFailure counts and traces a failed operation.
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

// perform performs an operation, perhaps misdirecting one sector.
func (s *LogStore) perform(o wal.Operation) (uint64, error) {
	if s.MisdirectNext && o.Number+1 == s.Layout.Syncing {
		s.MisdirectNext = false
		if offset, allowed := s.chooseMisdirected(); allowed {
			return s.misdirect(&o, offset)
		}
	}
	return s.Device.Perform(o.Number)
}

// chooseMisdirected chooses a sector of the newest batch, and reports whether the sector may be misdirected. Damage
// limit 4 requires that nothing else is damaged, and that a copy of the batch's header survives.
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

// misdirect writes a batch except for one sector, which is dropped or overwrites only redundant
// data.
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

// spareLastBatch undoes the damage of a misdirected write if the damaged batch is still the last durable batch, because
// recovery could not distinguish that damage from a torn write (damage limit 5).
func (s *LogStore) spareLastBatch() {
	if s.Misdirected != (device.Location{}) && !s.Layout.Proves(s.Misdirected.File, s.Misdirected.Offset) {
		s.Device.ClearCorruption(s.Misdirected.File, s.Misdirected.Offset)
	}
	s.Misdirected = device.Location{}
}
