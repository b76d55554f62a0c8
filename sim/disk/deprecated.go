package disk

import "github.com/driftless-raft/driftless/storage/wal"

// Place is the name of [Location] in release 0.6.0.
//
// Deprecated: use Location.
type Place = Location

// Rot is the name of [Disk.FlipBits] in release 0.6.0.
//
// Deprecated: use FlipBits.
func (d *Disk) Rot(file wal.File, offset uint64, mask byte) { d.FlipBits(file, offset, mask) }

// Spoil is the name of [Disk.FailReads] in release 0.6.0.
//
// Deprecated: use FailReads.
func (d *Disk) Spoil(file wal.File, offset uint64) { d.FailReads(file, offset) }

// SpoilOnce is the name of [Disk.ReadZerosOnce] in release 0.6.0.
//
// Deprecated: use ReadZerosOnce.
func (d *Disk) SpoilOnce(file wal.File, offset uint64) { d.ReadZerosOnce(file, offset) }

// Mend is the name of [Disk.ClearCorruption] in release 0.6.0.
//
// Deprecated: use ClearCorruption.
func (d *Disk) Mend(file wal.File, offset uint64) { d.ClearCorruption(file, offset) }

// Spoilt is the name of [Disk.IsCorrupt] in release 0.6.0.
//
// Deprecated: use IsCorrupt.
func (d *Disk) Spoilt(file wal.File, offset, bytes uint64) bool {
	return d.IsCorrupt(file, offset, bytes)
}

// Stray is the name of [Disk.Misdirect] in release 0.6.0.
//
// Deprecated: use Misdirect.
func (d *Disk) Stray(number, offset uint64, to *Location) (uint64, error) {
	return d.Misdirect(number, offset, to)
}

// Tear is the name of [Disk.CrashMidWrite] in release 0.6.0.
//
// Deprecated: use CrashMidWrite.
func (d *Disk) Tear() { d.CrashMidWrite() }

// Abandon is the name of [Disk.CrashProcess] in release 0.6.0.
//
// Deprecated: use CrashProcess.
func (d *Disk) Abandon() { d.CrashProcess() }
