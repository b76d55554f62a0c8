package storage

import (
	"errors"
	"slices"

	"github.com/driftless-raft/driftless/raft"
	device "github.com/driftless-raft/driftless/sim/disk"
	"github.com/driftless-raft/driftless/sim/internal/coverage"
	"github.com/driftless-raft/driftless/storage/wal"
)

// CorruptBody destroys the body of an entry on the device: a byte of it, or the sector in
// which that is, if nothing else is lost by that.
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

// mayLoseBody applies damage limit 2, unless the run exceeds the limits.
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

// Corrupt damages a byte, or has a sector fail to be read.
func (s *LogStore) Corrupt(file wal.File, offset uint64) {
	s.Touched = true
	if s.Draw(2) == 0 {
		s.Device.FlipBits(file, offset, byte(1+s.Draw(255)))
	} else {
		s.Device.FailReads(file, offset)
	}
}

// CorruptIdentityFile damages the file that marks the store as one that was in use.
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

// CorruptHeaders damages both copies of a batch's header.
func (s *LogStore) CorruptHeaders() {
	if b := s.ChooseProvenBatch(); b != nil && s.markUnrecoverable() {
		s.run.Coverage[coverage.LostHeaders]++
		at := s.Draw(b.HeaderBytes)
		s.Corrupt(b.File, b.Offset+at)
		s.Corrupt(b.File, b.Offset+b.Bytes-b.HeaderBytes+at)
	}
}

// CorruptSnapshot damages a snapshot, which costs the server its disk.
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

// ChooseProvenBatch chooses a batch whose file is still there, nil if there is none.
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

// ChooseUnusedByte chooses a byte after the end of the log, in its last segment or in the one
// that is reserved; nil if there is none.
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
	w := s.run
	for _, index := range d.LostBodies {
		s.Log.Entries(index, index, 1<<30, w.Scratch[:1])
	}
}

// countFailure counts and traces a failed operation.
func (s *LogStore) countFailure(o *wal.Operation, err error) {
	w := s.run
	switch {
	case err == nil:
	case errors.Is(err, wal.ErrNoSpace):
		w.Coverage[coverage.OperationsWithoutSpace]++
	case o.Kind == wal.Sync || o.Kind == wal.SyncDirectory:
		w.Coverage[coverage.FailedSyncs]++
		w.Tracef(s.owner, "has a disk that fails at a sync")
	default:
		w.Coverage[coverage.FailedWrites]++
		w.Tracef(s.owner, "has a disk that fails at a write, or another operation")
	}
}

// perform performs an operation, perhaps misdirecting one sector.
func (s *LogStore) perform(o wal.Operation) (uint64, error) {
	if s.MisdirectNext && o.Number+1 == s.Layout.Syncing {
		s.MisdirectNext = false
		if offset, may := s.chooseMisdirected(); may {
			return s.misdirect(&o, offset)
		}
	}
	return s.Device.Perform(o.Number)
}

// chooseMisdirected chooses a sector of the newest batch to misdirect, if damage limit 4 allows:
// nothing else is damaged, and a copy of the header is left.
func (s *LogStore) chooseMisdirected() (offset uint64, may bool) {
	w := s.run
	b := &s.Layout.Batches[len(s.Layout.Batches)-1]
	offset = b.Offset + s.Draw(b.Bytes/logBlockBytes)*logBlockBytes
	switch {
	case w.Healed || !b.keepsHeaderCopy(offset):
		return 0, false
	case w.Options.UnsurvivableDamage:
		return offset, true
	}
	return offset, s.disk.Host.MayDamage()
}

// misdirect writes a batch except for one sector, which is dropped or overwrites only redundant
// data.
func (s *LogStore) misdirect(o *wal.Operation, offset uint64) (uint64, error) {
	w := s.run
	var to *device.Location
	switch s.Draw(4) {
	case 0:
		w.Coverage[coverage.LostWrites]++
	case 1:
		if b := s.ChooseProvenBatch(); b != nil {
			to = &device.Location{File: b.File, Offset: b.RedundantHeader()}
		}
	default:
		to = s.ChooseUnusedByte()
	}
	if to != nil {
		w.Coverage[coverage.MisdirectedWrites]++
	}
	w.Tracef(s.owner, "has a disk that puts a part of a write in the wrong place, or nowhere")
	s.Misdirected = device.Location{File: o.File, Offset: s.Layout.Batches[len(s.Layout.Batches)-1].Offset}
	for _, index := range s.entriesIn(s.disk, o.File, offset) {
		s.disk.MarkBodyLost(index)
	}
	return s.Device.Misdirect(o.Number, offset, to)
}

// spareLastBatch undoes damage to the last batch, which no log could distinguish from a torn
// write (damage limit 5).
func (s *LogStore) spareLastBatch() {
	if s.Misdirected != (device.Location{}) && !s.Layout.Proves(s.Misdirected.File, s.Misdirected.Offset) {
		s.Device.ClearCorruption(s.Misdirected.File, s.Misdirected.Offset)
	}
	s.Misdirected = device.Location{}
}
