// Package disk simulates a disk for testing a [wal.Log]. It models a directory, and files that consist of sectors
// behind a page cache. A simulated crash can lose, tear or garble the data that was not synced.
//
//	d := disk.New(disk.Options{Fates: disk.AnyFate}, choices)
//	log, report, err := wal.Open(options, d, d)
//	…
//	for len(d.Waiting()) > 0 { // or complete each operation at a different time
//		log.Complete(d.Perform(d.Waiting()[0].Number))
//	}
//	d.Crash()
//
// Only a sync guarantees durability. A crash decides independently what becomes of each unsynced sector, file size and
// directory change. A file that loses its new size loses all its unsynced writes too. The disk is passive and
// deterministic: it takes every decision from [Choices], and a choice of zero never causes a fault.
//
// Flipped bits, unreadable sectors and misdirected writes change only what reads return. The disk keeps the bytes that
// were really written, so [Disk.ClearCorruption] can restore them.
package disk

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/driftless-raft/driftless/internal/harness/powercut"
	"github.com/driftless-raft/driftless/storage/wal"
)

// Choices is the source of all of a disk's random decisions. A simulator can record and replay the decisions.
type Choices interface {
	// Draw returns a number from 0 to bound-1. The bound is never zero, and a result of zero never causes a fault.
	Draw(bound uint64) uint64
}

// A Fate is what a crash may do to a sector that was written and not synced.
type Fate uint8

// The fates can be combined with |. Whichever fates are allowed, a sector may also survive intact.
const (
	Lost    = Fate(powercut.Lost)    // the sector keeps its last durable contents
	Torn    = Fate(powercut.Torn)    // only the beginning of the sector has the new contents
	Garbage = Fate(powercut.Garbage) // the sector holds random bytes

	AnyFate = Lost | Torn | Garbage
)

// Options set the geometry of a [Disk], and the faults that it may inject.
type Options struct {
	// SectorBytes is the size of a sector, which is the unit that a crash keeps or damages. The default is 512.
	SectorBytes int
	// CapacityBytes is the size of the disk. The default of 0 means no limit.
	CapacityBytes uint64
	// Fates says what may happen to unsynced sectors in a crash or a failed sync.
	Fates Fate
	// FailedSyncs is how many syncs in a million fail. MisdirectedWrites is how many writes in a million put one of
	// their sectors in the wrong place.
	FailedSyncs       uint32
	MisdirectedWrites uint32
}

// A Disk simulates the files and sectors below a write-ahead log. It is both the [wal.Executor] and the [wal.Files] of
// a log. A submitted operation waits until you pass its number to [Disk.Perform]. A Disk is not safe for concurrent
// use.
//
// As on Linux, a failed sync marks all written sectors as clean, although some may not have become durable. Until
// [Disk.Settle] or a power failure, the page cache may then hold data that is not on the disk.
type Disk struct {
	options         Options
	choices         Choices
	queue           []wal.Operation
	names           directory // the directory as the running process sees it
	durable         directory // the directory as it is stored on the disk
	changes         []change  // the directory changes that are not yet durable, in order
	used            uint64
	failing         wal.OperationKind // the next operation of this kind fails
	spare           []*inode          // deleted files, whose buffers are reused
	transientFile   *inode            // the file in which ReadZerosOnce has corrupted a sector, or nil
	transientSector int
	losses          Losses
}

// Losses counts the unsynced sectors that were lost, torn or filled with garbage. Sectors that were lost together with
// a file's new size are not counted.
type Losses struct{ Lost, Torn, Garbage uint64 }

// A change is an atomic change of the directory: it creates, removes or renames a file.
type change struct {
	name    wal.File
	before  wal.File // the old name, if renamed is true
	file    *inode   // the file that gets the name, or nil if the name is removed
	renamed bool
}

// New returns an empty disk.
func New(o Options, c Choices) *Disk {
	if o.SectorBytes == 0 {
		o.SectorBytes = 512
	}
	return &Disk{options: o, choices: c}
}

// Reset returns the disk to the state of a new disk with the given options. It keeps the disk's Choices, and reuses its
// memory.
func (d *Disk) Reset(o Options) {
	for len(d.changes) > 0 {
		d.resolveChange(true)
	}
	for len(d.durable) > 0 {
		file := d.durable[0].File
		d.names.drop(file)
		d.recycle(d.durable.drop(file))
	}
	if o.SectorBytes == 0 {
		o.SectorBytes = 512
	}
	*d = Disk{
		options: o, choices: d.choices, spare: d.spare,
		queue: d.queue[:0], names: d.names[:0], durable: d.durable[:0], changes: d.changes[:0],
	}
}

// Clone returns an independent copy of the disk, which takes its decisions from c.
func (d *Disk) Clone(c Choices) *Disk {
	copies := map[*inode]*inode{nil: nil}
	of := func(node *inode) *inode {
		if _, done := copies[node]; !done {
			copies[node] = node.clone()
		}
		return copies[node]
	}
	e := *d
	e.choices = c
	e.queue = slices.Clone(d.queue)
	e.changes = slices.Clone(d.changes)
	e.spare = nil
	e.names = slices.Clone(d.names)
	e.durable = slices.Clone(d.durable)
	e.transientFile = of(d.transientFile)
	for _, names := range []directory{e.names, e.durable} {
		for i := range names {
			names[i].inode = of(names[i].inode)
		}
	}
	for i := range e.changes {
		e.changes[i].file = of(e.changes[i].file)
	}
	return &e
}

// Submit queues an operation, which has no effect until [Disk.Perform] executes it.
func (d *Disk) Submit(o wal.Operation) { d.queue = append(d.queue, o) }

// Waiting returns the queued operations in the order of their submission. The slice is valid until the queue changes.
func (d *Disk) Waiting() []wal.Operation { return d.queue }

// Perform executes the queued operation with the given number, and returns that number and the operation's error. The
// caller must perform the operations on each file in order. Perform panics if no such operation is queued.
func (d *Disk) Perform(number uint64) (uint64, error) {
	i := slices.IndexFunc(d.queue, func(o wal.Operation) bool { return o.Number == number })
	if i < 0 {
		panic(fmt.Sprintf("disk: operation %d does not wait", number))
	}
	o := d.queue[i]
	d.queue = slices.Delete(d.queue, i, i+1)
	return number, d.execute(&o)
}

// Fail makes the next operation of a kind fail, and Fail(0) cancels the failure. To make a sync of the directory fail,
// pass [wal.Sync], which applies to the next sync of either a file or the directory. A failed sync or write may take
// partial effect.
func (d *Disk) Fail(kind wal.OperationKind) { d.failing = kind }

// Limit sets the disk's capacity in bytes, where 0 means no limit. Existing files are kept even if they exceed the
// capacity.
func (d *Disk) Limit(bytes uint64) { d.options.CapacityBytes = bytes }

// Used returns the total size of all files, in bytes.
func (d *Disk) Used() uint64 { return d.used }

// Losses returns the counts of lost, torn and garbled sectors since the disk was created or reset.
func (d *Disk) Losses() Losses { return d.losses }

var errFailed = errors.New("disk: input/output error")

func (d *Disk) execute(o *wal.Operation) error {
	if o.Kind == wal.SyncDirectory {
		return d.syncDirectory()
	}
	f := d.names.find(o.File)
	if f == nil && o.Kind != wal.Create {
		return fmt.Errorf("disk: %v: no such file", o.File)
	}
	if d.failing == o.Kind && o.Kind != wal.Sync {
		d.failing = 0
		return d.failPartly(f, o)
	}
	switch o.Kind {
	case wal.Create:
		d.release(f)
		d.changeDirectory(change{name: o.File, file: d.newInode()})
	case wal.Allocate:
		if limit := d.options.CapacityBytes; limit != 0 && d.used+o.Size+o.Spare > limit {
			return fmt.Errorf("disk: %d bytes on a disk of %d with %d used, and %d to be left free: %w",
				o.Size, limit, d.used, o.Spare, wal.ErrNoSpace)
		}
		return d.extend(f, o.Size)
	case wal.Write:
		if err := d.extend(f, o.Offset+uint64(len(o.Bytes))); err != nil {
			return err
		}
		d.write(f, o.Offset, o.Bytes)
	case wal.Sync:
		return d.sync(f)
	case wal.Rename:
		d.release(d.names.find(o.Target))
		d.changeDirectory(change{name: o.Target, before: o.File, file: f, renamed: true})
	case wal.Remove:
		d.release(f)
		d.changeDirectory(change{name: o.File})
	}
	return nil
}

// failPartly fails an operation. If the operation is a write, a random prefix of its bytes is still written, provided
// that the prefix fits in the file.
func (d *Disk) failPartly(node *inode, o *wal.Operation) error {
	if o.Kind == wal.Write {
		if part := o.Bytes[:d.choices.Draw(uint64(len(o.Bytes))+1)]; o.Offset+uint64(len(part)) <= uint64(len(node.cache)) {
			d.write(node, o.Offset, part)
		}
	}
	return errFailed
}

// newInode returns an empty file without a name.
func (d *Disk) newInode() *inode {
	n := len(d.spare)
	if n == 0 {
		return &inode{}
	}
	f := d.spare[n-1]
	d.spare = d.spare[:n-1]
	return f
}

// recycle keeps a file's buffers for reuse, unless d.names, d.durable or a pending directory change still refers to the
// file.
func (d *Disk) recycle(node *inode) {
	if node == nil || d.names.references(node) || d.durable.references(node) {
		return
	}
	for i := range d.changes {
		if d.changes[i].file == node {
			return
		}
	}
	*node = inode{cache: node.cache[:0], stable: node.stable[:0], dirty: node.dirty[:0]}
	d.spare = append(d.spare, node)
}

// release frees the disk space of a file that is about to be removed or replaced. The file may be nil.
func (d *Disk) release(node *inode) {
	if node != nil {
		d.used -= uint64(len(node.cache))
	}
}

// extend grows a file to at least the given size, or fails if the disk is too full.
func (d *Disk) extend(node *inode, size uint64) error {
	more := size - min(size, uint64(len(node.cache)))
	if d.options.CapacityBytes != 0 && d.used+more > d.options.CapacityBytes {
		return fmt.Errorf("disk: %d bytes more on a disk of %d with %d used: %w", more, d.options.CapacityBytes, d.used, wal.ErrNoSpace)
	}
	d.used += more
	node.grow(len(node.cache)+int(more), d.options.SectorBytes)
	return nil
}

// changeDirectory applies a change to the visible directory, and remembers that the change is not yet durable.
func (d *Disk) changeDirectory(c change) {
	c.apply(&d.names)
	d.changes = append(d.changes, c)
}

// apply applies the change to a directory, and returns the file that the change removed or replaced, or nil.
func (c *change) apply(to *directory) *inode {
	if c.renamed {
		to.drop(c.before)
	}
	if c.file == nil {
		return to.drop(c.name)
	}
	return to.put(c.name, c.file)
}

func (d *Disk) syncDirectory() error {
	if d.syncFails() {
		d.loseChanges()
		return fmt.Errorf("syncing the directory: %w", errFailed)
	}
	for len(d.changes) > 0 {
		d.resolveChange(true)
	}
	return nil
}

// loseChanges decides at random, for each pending directory change, whether it becomes durable or is lost.
func (d *Disk) loseChanges() {
	for len(d.changes) > 0 {
		d.resolveChange(powercut.KeepsName(d.choices))
	}
}

// resolveChange takes the oldest pending directory change, and either makes it durable or discards it.
func (d *Disk) resolveChange(durable bool) {
	c := d.changes[0]
	d.changes = d.changes[:copy(d.changes, d.changes[1:])]
	if durable {
		d.recycle(c.apply(&d.durable))
	}
	d.recycle(c.file)
}

func (d *Disk) syncFails() bool {
	fails := d.failing == wal.Sync || d.chance(d.options.FailedSyncs)
	if d.failing == wal.Sync {
		d.failing = 0
	}
	return fails
}

// chance returns true with a probability of ppm in a million. If ppm is zero it takes no decision from Choices, so that
// a disabled fault does not change which decisions later faults get.
func (d *Disk) chance(ppm uint32) bool {
	const million = 1_000_000
	return ppm != 0 && d.choices.Draw(million) >= million-uint64(min(ppm, million))
}

// Crash simulates a power failure. Random waiting operations complete first, and the others are dropped. Each unsynced
// directory change and file size is then kept or lost, each unsynced sector survives or suffers one of Options.Fates,
// and the page cache is lost.
func (d *Disk) Crash() {
	d.CrashProcess()
	d.loseChanges()
	d.dropCache(d.syncPartly)
}

// CrashMidWrite simulates a power failure in the middle of a write. No waiting operation completes, and all directory
// changes become durable. In each unsynced sector, only the first half of the changed range becomes durable.
func (d *Disk) CrashMidWrite() {
	d.failing = 0
	d.queue = d.queue[:0]
	for len(d.changes) > 0 {
		d.resolveChange(true)
	}
	d.dropCache(d.persistHalfSectors)
}

// CrashProcess simulates a crash of the process only, so the page cache survives. Random waiting operations complete
// first, and the others are dropped.
func (d *Disk) CrashProcess() {
	d.failing = 0
	for i := range d.queue {
		o := &d.queue[i]
		stopped := slices.ContainsFunc(d.queue[:i], func(before wal.Operation) bool { return before.Number == 0 && before.File == o.File })
		if stopped || o.Kind == wal.SyncDirectory || d.choices.Draw(2) == 0 {
			o.Number = 0 // marks the operation as skipped, so that later operations on its file are skipped too
			continue
		}
		_ = d.execute(o) // no process is left to receive the error
	}
	d.queue = d.queue[:0]
}

// Settle implements [wal.Files]. It syncs the directory and all files, and then drops the page cache, so that reads
// return only durable data.
func (d *Disk) Settle() error {
	if err := d.syncDirectory(); err != nil {
		return err
	}
	for i := range d.names {
		if err := d.sync(d.names[i].inode); err != nil {
			return err
		}
	}
	d.dropCache(func(*inode) {})
	return nil
}

// dropCache calls flush on each file, to decide which unsynced data becomes durable. It then resets the page cache and
// the directory to their durable state.
func (d *Disk) dropCache(flush func(*inode)) {
	for i := range d.names {
		flush(d.names[i].inode)
	}
	for i := range d.durable {
		flush(d.durable[i].inode) // flushing a file twice is harmless, because no unsynced sectors are left
	}
	before := d.names
	d.names = append(directory(nil), d.durable...)
	for i := range before {
		d.recycle(before[i].inode)
	}
	d.used = 0
	for i := range d.names {
		f := d.names[i].inode
		if f.diverged {
			f.cache = append(f.cache[:0], f.stable...)
			count := sectors(len(f.cache), d.options.SectorBytes)
			f.dirty = slices.Grow(f.dirty[:0], count)[:count]
			clear(f.dirty)
			f.diverged = false
		}
		d.used += uint64(len(f.cache))
	}
}

// List implements [wal.Files].
func (d *Disk) List() ([]wal.File, error) {
	files := make([]wal.File, len(d.names))
	for i := range d.names {
		files[i] = d.names[i].File
	}
	return files, nil
}

// Size implements [wal.Files].
func (d *Disk) Size(file wal.File) (uint64, error) {
	f := d.names.find(file)
	if f == nil {
		return 0, fmt.Errorf("disk: %v: no such file", file)
	}
	return uint64(len(f.cache)), nil
}

// ReadAt implements [wal.Files]. It reads from the page cache, except that a corrupt sector gives its corrupt bytes or
// an error.
func (d *Disk) ReadAt(file wal.File, into []byte, offset uint64) (int, error) {
	f := d.names.find(file)
	if f == nil {
		return 0, fmt.Errorf("disk: %v: no such file", file)
	}
	from := min(offset, uint64(len(f.cache)))
	count := copy(into, f.cache[from:])
	err := f.overlay(into[:count], int(from), d.options.SectorBytes)
	transientOffset := d.transientSector * d.options.SectorBytes
	if f == d.transientFile && int(from) <= transientOffset && transientOffset < int(from)+count {
		d.clearTransient()
	}
	if err != nil {
		return 0, fmt.Errorf("disk: %v at %d: %w", file, offset, err)
	}
	if count < len(into) {
		return count, io.EOF
	}
	return count, nil
}
