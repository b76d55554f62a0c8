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
func (l *LogStore) CorruptBody(index raft.Index, losable func(raft.Index) bool) bool {
	d := l.disk
	file, offset, size, placed := l.Log.Body(index)
	if !placed || size == 0 || !l.Layout.Proves(file, offset) || !l.mayLoseBody(index, losable) {
		return false
	}
	l.Touched = true
	offset += l.Draw(uint64(size))
	sector := offset / logBlockBytes * logBlockBytes
	shared := l.entriesIn(d, file, sector)
	if l.Draw(2) == 0 || slices.ContainsFunc(shared, func(index raft.Index) bool { return !l.mayLoseBody(index, losable) }) {
		d.MarkBodyLost(index)
		l.Device.FlipBits(file, offset, byte(1+l.Draw(255)))
		return true
	}
	for _, index := range shared {
		d.MarkBodyLost(index)
	}
	if l.run.Options.TransientCorruption == 0 || l.Draw(2) == 0 {
		l.Device.FailReads(file, sector)
		return true
	}
	l.run.Coverage[coverage.TransientCorruptions]++
	l.Device.ReadZerosOnce(file, sector)
	l.Stale = device.Location{File: file, Offset: sector}
	return true
}

// mayLoseBody applies damage limit 2, unless the run exceeds the limits.
func (l *LogStore) mayLoseBody(index raft.Index, losable func(raft.Index) bool) bool {
	return l.run.Options.UnsurvivableDamage || slices.Contains(l.disk.LostBodies, index) || losable(index)
}

// entriesIn lists the entries whose bodies overlap a sector.
func (l *LogStore) entriesIn(d *Disk, file wal.File, sector uint64) []raft.Index {
	var found []raft.Index
	for index := d.WrittenLog.Base + 1; index <= d.WrittenLog.Last; index++ {
		in, offset, size, _ := l.Log.Body(index)
		if in == file && size > 0 && offset < sector+logBlockBytes && sector < offset+uint64(size) {
			found = append(found, index)
		}
	}
	return found
}

// Corrupt damages a byte, or has a sector fail to be read.
func (l *LogStore) Corrupt(file wal.File, offset uint64) {
	l.Touched = true
	if l.Draw(2) == 0 {
		l.Device.FlipBits(file, offset, byte(1+l.Draw(255)))
	} else {
		l.Device.FailReads(file, offset)
	}
}

// CorruptIdentityFile damages the file that marks the store as one that was in use.
func (l *LogStore) CorruptIdentityFile() {
	file := wal.File{Kind: wal.IdentityFile}
	if size, err := l.Device.Size(file); err == nil && size > 0 {
		l.run.Coverage[coverage.CorruptIdentityFiles]++
		l.Corrupt(file, l.Draw(size))
	}
}

// markUnrecoverable marks the disk as lost and returns true, if the damage limits allow that.
func (l *LogStore) markUnrecoverable() bool {
	if !l.run.Options.UnsurvivableDamage && !l.disk.Host.MayLoseDisk() {
		return false
	}
	l.disk.Unrecoverable = true
	return true
}

// CorruptHeaders damages both copies of a batch's header.
func (l *LogStore) CorruptHeaders() {
	if b := l.ChooseProvenBatch(); b != nil && l.markUnrecoverable() {
		l.run.Coverage[coverage.LostHeaders]++
		at := l.Draw(b.HeaderBytes)
		l.Corrupt(b.File, b.Offset+at)
		l.Corrupt(b.File, b.Offset+b.Bytes-b.HeaderBytes+at)
	}
}

// CorruptSnapshot damages a snapshot, which costs the server its disk.
func (l *LogStore) CorruptSnapshot() {
	files, _ := l.Device.List()
	for _, file := range files {
		size, _ := l.Device.Size(file)
		if file.Kind == wal.SnapshotFile && size > 0 && l.markUnrecoverable() {
			l.run.Coverage[coverage.CorruptSnapshots]++
			l.Corrupt(file, l.Draw(size))
			return
		}
	}
}

// ChooseProvenBatch chooses a batch whose file is still there, nil if there is none.
func (l *LogStore) ChooseProvenBatch() *Batch {
	proven := l.Layout.Proven()
	if len(proven) == 0 {
		return nil
	}
	b := &proven[len(proven)-1-int(l.Draw(uint64(min(len(proven), 64))))]
	if _, err := l.Device.Size(b.File); err != nil {
		return nil
	}
	return b
}

// ChooseUnusedByte chooses a byte after the end of the log, in its last segment or in the one
// that is reserved; nil if there is none.
func (l *LogStore) ChooseUnusedByte() *device.Location {
	n := len(l.Layout.Batches)
	if n == 0 {
		return nil
	}
	last := &l.Layout.Batches[n-1]
	file, from := last.File, last.Offset+last.Bytes
	if l.Draw(2) == 1 {
		file.Number, from = file.Number+1, 0
	}
	size, err := l.Device.Size(file)
	if err != nil || size <= from {
		return nil
	}
	return &device.Location{File: file, Offset: from + l.Draw(size-from)}
}

// Scrub reads the corrupt bodies so that the log notices them, as an operator's scrub would.
func (l *LogStore) Scrub(d *Disk) {
	w := l.run
	for _, index := range d.LostBodies {
		l.Log.Entries(index, index, 1<<30, w.Scratch[:1])
	}
}

// countFailure counts and traces a failed operation.
func (l *LogStore) countFailure(o *wal.Operation, err error) {
	w := l.run
	switch {
	case err == nil:
	case errors.Is(err, wal.ErrNoSpace):
		w.Coverage[coverage.OperationsWithoutSpace]++
	case o.Kind == wal.Sync || o.Kind == wal.SyncDirectory:
		w.Coverage[coverage.FailedSyncs]++
		w.Tracef(l.owner, "has a disk that fails at a sync")
	default:
		w.Coverage[coverage.FailedWrites]++
		w.Tracef(l.owner, "has a disk that fails at a write, or another operation")
	}
}

// perform performs an operation, perhaps misdirecting one sector.
func (l *LogStore) perform(o wal.Operation) (uint64, error) {
	if l.MisdirectNext && o.Number+1 == l.Layout.Syncing {
		l.MisdirectNext = false
		if offset, may := l.chooseMisdirected(); may {
			return l.misdirect(&o, offset)
		}
	}
	return l.Device.Perform(o.Number)
}

// chooseMisdirected chooses a sector of the newest batch to misdirect, if damage limit 4 allows:
// nothing else is damaged, and a copy of the header is left.
func (l *LogStore) chooseMisdirected() (offset uint64, may bool) {
	w := l.run
	b := &l.Layout.Batches[len(l.Layout.Batches)-1]
	offset = b.Offset + l.Draw(b.Bytes/logBlockBytes)*logBlockBytes
	switch {
	case w.Healed || !b.keepsHeaderCopy(offset):
		return 0, false
	case w.Options.UnsurvivableDamage:
		return offset, true
	}
	return offset, l.disk.Host.MayDamage()
}

// misdirect writes a batch except for one sector, which is dropped or overwrites only redundant
// data.
func (l *LogStore) misdirect(o *wal.Operation, offset uint64) (uint64, error) {
	w := l.run
	var to *device.Location
	switch l.Draw(4) {
	case 0:
		w.Coverage[coverage.LostWrites]++
	case 1:
		if b := l.ChooseProvenBatch(); b != nil {
			to = &device.Location{File: b.File, Offset: b.RedundantHeader()}
		}
	default:
		to = l.ChooseUnusedByte()
	}
	if to != nil {
		w.Coverage[coverage.MisdirectedWrites]++
	}
	w.Tracef(l.owner, "has a disk that puts a part of a write in the wrong place, or nowhere")
	l.Misdirected = device.Location{File: o.File, Offset: l.Layout.Batches[len(l.Layout.Batches)-1].Offset}
	for _, index := range l.entriesIn(l.disk, o.File, offset) {
		l.disk.MarkBodyLost(index)
	}
	return l.Device.Misdirect(o.Number, offset, to)
}

// spareLastBatch undoes damage to the last batch, which no log could distinguish from a torn
// write (damage limit 5).
func (l *LogStore) spareLastBatch() {
	if l.Misdirected != (device.Location{}) && !l.Layout.Proves(l.Misdirected.File, l.Misdirected.Offset) {
		l.Device.ClearCorruption(l.Misdirected.File, l.Misdirected.Offset)
	}
	l.Misdirected = device.Location{}
}
