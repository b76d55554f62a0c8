package disk

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/driftless-raft/driftless/internal/harness/powercut"
	"github.com/driftless-raft/driftless/storage/wal"
)

// An inode holds the contents of a file, independently of the file's name.
type inode struct {
	cache   []byte             // the contents in the page cache
	stable  []byte             // the durable contents
	dirty   []bool             // for each sector, whether it was written since the last sync
	corrupt map[int]corruption // by sector number

	diverged bool // a clean sector in the cache may differ from the durable contents, as after a failed sync
}

// A corruption holds the bytes that a read returns instead of a sector's true bytes, or is nil if reads of the sector
// fail. Writing the sector removes the corruption.
type corruption []byte

func (node *inode) clone() *inode {
	if node == nil {
		return nil
	}
	c := &inode{
		cache: bytes.Clone(node.cache), stable: bytes.Clone(node.stable),
		dirty: slices.Clone(node.dirty), diverged: node.diverged,
	}
	for s, bytes := range node.corrupt {
		c.corruptSector(s, slices.Clone(bytes))
	}
	return c
}

var errBadSector = errors.New("a sector can't be read")

// sectors returns how many sectors of the given size are needed to hold a number of bytes.
func sectors(bytes, sector int) int { return (bytes + sector - 1) / sector }

// grow extends the cached contents with zeros to the given size.
func (node *inode) grow(size, sector int) {
	if size > cap(node.cache) {
		longer := make([]byte, len(node.cache), size)
		copy(longer, node.cache)
		node.cache = longer
	}
	before := len(node.cache)
	node.cache = node.cache[:max(before, size)]
	clear(node.cache[before:])
	for len(node.dirty) < sectors(len(node.cache), sector) {
		node.dirty = append(node.dirty, false)
	}
}

// overlay replaces the bytes that were read from an offset by the corrupt bytes of any corrupt sectors among them. It
// returns an error if one of the sectors cannot be read.
func (node *inode) overlay(into []byte, offset, sector int) error {
	if len(node.corrupt) == 0 || len(into) == 0 {
		return nil
	}
	for s := offset / sector; s*sector < offset+len(into); s++ {
		bytes, is := node.corrupt[s]
		if !is {
			continue
		}
		if bytes == nil {
			return errBadSector
		}
		for i, b := range bytes {
			if at := s*sector + i - offset; at >= 0 && at < len(into) {
				into[at] = b
			}
		}
	}
	return nil
}

// write writes to the page cache and clears the corruption of the written sectors. With the probability
// Options.MisdirectedWrites, one of the sectors keeps reading as its old contents, and its new contents appear in a
// random place instead.
func (d *Disk) write(node *inode, offset uint64, bytes []byte) {
	if len(bytes) == 0 {
		return
	}
	sector := d.options.SectorBytes
	first := int(offset) / sector
	last := (int(offset) + len(bytes) - 1) / sector
	misdirected := -1
	if d.chance(d.options.MisdirectedWrites) {
		misdirected = first + int(d.choices.Draw(uint64(last-first+1)))
	}
	var old []byte
	if misdirected >= 0 {
		old = node.readSector(misdirected, sector)
	}
	copy(node.cache[offset:], bytes)
	for s := first; s <= last; s++ {
		node.dirty[s] = true
		delete(node.corrupt, s)
	}
	if misdirected >= 0 {
		d.misdirect(node, misdirected, old)
	}
}

// readSector returns the bytes that a read of sector s would see, or nil if the read would fail. The result is a copy,
// except for a corrupt sector, whose stored corruption the caller can change through the result.
func (node *inode) readSector(s, sector int) []byte {
	if bytes, is := node.corrupt[s]; is {
		return bytes
	}
	return append([]byte(nil), node.cache[s*sector:min((s+1)*sector, len(node.cache))]...)
}

// misdirect makes a sector that was just written read as its old contents, and makes the new contents appear in a
// random sector of a random file.
func (d *Disk) misdirect(node *inode, astray int, old []byte) {
	sector := d.options.SectorBytes
	gone := node.readSector(astray, sector)
	victim := d.names[d.choices.Draw(uint64(len(d.names)))].inode
	node.corruptSector(astray, old)
	if count := sectors(len(victim.cache), sector); count > 0 {
		s := int(d.choices.Draw(uint64(count)))
		victim.corruptSector(s, gone[:min(len(gone), len(victim.cache)-s*sector)])
	}
}

func (node *inode) corruptSector(s int, bytes []byte) {
	if node.corrupt == nil {
		node.corrupt = map[int]corruption{}
	}
	node.corrupt[s] = bytes
}

// sync makes a file durable. If the sync fails, only a random part of the file becomes durable.
func (d *Disk) sync(node *inode) error {
	if d.syncFails() {
		d.syncPartly(node)
		return fmt.Errorf("a sync: %w", errFailed)
	}
	sector := d.options.SectorBytes
	node.resize()
	for s, dirty := range node.dirty {
		if dirty {
			copy(node.stable[s*sector:], node.cache[s*sector:min((s+1)*sector, len(node.cache))])
			node.dirty[s] = false
		}
	}
	return nil
}

// resize extends the durable contents with zeros to the size of the cached contents.
func (node *inode) resize() {
	before := len(node.stable)
	if len(node.cache) <= before {
		return
	}
	node.stable = slices.Grow(node.stable, len(node.cache)-before)[:len(node.cache)]
	clear(node.stable[before:])
}

// syncPartly decides at random whether a file's new size and each of its dirty sectors become durable, as in a crash or
// a failed sync. The cache keeps all written data.
func (d *Disk) syncPartly(node *inode) {
	node.diverged = node.diverged || len(node.stable) < len(node.cache) || slices.Contains(node.dirty, true)
	if len(node.stable) < len(node.cache) {
		if !powercut.KeepsSize(d.choices) {
			clear(node.dirty) // the new size is lost, and with it all unsynced writes
			return
		}
		node.resize()
	}
	for s, dirty := range node.dirty {
		if dirty {
			d.drawFate(node, s)
			node.dirty[s] = false
		}
	}
}

// drawFate decides at random whether an unsynced sector survives, is lost, is torn or becomes garbage.
func (d *Disk) drawFate(node *inode, s int) {
	sector := d.options.SectorBytes
	to := node.stable[s*sector : min((s+1)*sector, len(node.stable))]
	from := node.cache[s*sector:][:len(to)]
	switch powercut.Sector(d.choices, powercut.Fate(d.options.Fates), to, from) {
	case powercut.Lost:
		d.losses.Lost++
	case powercut.Torn:
		d.losses.Torn++
	case powercut.Garbage:
		d.losses.Garbage++
	}
}

// FlipBits makes reads return a byte of a file with the bits of mask inverted, until the byte's sector is written
// again. It panics if the file has no byte at the offset.
func (d *Disk) FlipBits(file wal.File, offset uint64, mask byte) {
	f, s := d.sectorOf(file, offset)
	if bytes := f.readSector(s, d.options.SectorBytes); bytes != nil {
		bytes[int(offset)-s*d.options.SectorBytes] ^= mask
		f.corruptSector(s, bytes)
	}
}

// FailReads makes reads of the sector at an offset fail until it is written again.
func (d *Disk) FailReads(file wal.File, offset uint64) {
	f, s := d.sectorOf(file, offset)
	f.corruptSector(s, nil)
}

// ReadZerosOnce makes the sector at an offset read as zeros, as if it had never been written, until one read has
// included the sector's first byte. Only one sector at a time can have this fault, so the call cancels an earlier call.
// ReadZerosOnce does nothing if the sector is already corrupt.
func (d *Disk) ReadZerosOnce(file wal.File, offset uint64) {
	f, s := d.sectorOf(file, offset)
	if _, is := f.corrupt[s]; is {
		return
	}
	d.clearTransient()
	f.corruptSector(s, make([]byte, len(f.readSector(s, d.options.SectorBytes))))
	d.transientFile = f
	d.transientSector = s
}

// clearTransient removes the corruption that ReadZerosOnce has added.
func (d *Disk) clearTransient() {
	if d.transientFile != nil {
		delete(d.transientFile.corrupt, d.transientSector)
	}
	d.transientFile = nil
}

// ClearCorruption removes the corruption of the file's sectors that begin at or after an offset.
func (d *Disk) ClearCorruption(file wal.File, offset uint64) {
	if f := d.names.find(file); f != nil {
		for s := range f.corrupt {
			if uint64(s*d.options.SectorBytes) >= offset {
				delete(f.corrupt, s)
			}
		}
	}
}

// IsCorrupt reports whether a range of a file touches a corrupt sector.
func (d *Disk) IsCorrupt(file wal.File, offset, bytes uint64) bool {
	f := d.names.find(file)
	if f == nil || len(f.corrupt) == 0 || bytes == 0 {
		return false
	}
	for s := int(offset) / d.options.SectorBytes; s*d.options.SectorBytes < int(offset+bytes); s++ {
		if _, is := f.corrupt[s]; is {
			return true
		}
	}
	return false
}

// Misdirect performs a waiting write as [Disk.Perform] does, but misdirects the sector at the given offset. That sector
// keeps reading as its old data. The new data appears in the sector at the location to, or nowhere if to is nil.
func (d *Disk) Misdirect(number, offset uint64, to *Location) (uint64, error) {
	i := slices.IndexFunc(d.queue, func(o wal.Operation) bool { return o.Number == number })
	f, s := d.sectorOf(d.queue[i].File, offset)
	old := slices.Clone(f.readSector(s, d.options.SectorBytes))
	_, err := d.Perform(number)
	if err != nil {
		return number, err
	}
	written := slices.Clone(f.readSector(s, d.options.SectorBytes))
	f.corruptSector(s, old)
	if to != nil {
		victim, at := d.sectorOf(to.File, to.Offset)
		victim.corruptSector(at, written[:min(len(written), len(victim.cache)-at*d.options.SectorBytes)])
	}
	return number, nil
}

// A Location identifies a byte in a file.
type Location struct {
	File   wal.File
	Offset uint64
}

func (d *Disk) sectorOf(file wal.File, offset uint64) (*inode, int) {
	f := d.names.find(file)
	if f == nil || offset >= uint64(len(f.cache)) {
		panic(fmt.Sprintf("disk: %v has no byte at %d", file, offset))
	}
	return f, int(offset) / d.options.SectorBytes
}

// persistHalfSectors tears every dirty sector: only the first half of the sector's changed range becomes durable.
func (d *Disk) persistHalfSectors(node *inode) {
	node.diverged = node.diverged || len(node.stable) < len(node.cache) || slices.Contains(node.dirty, true)
	node.resize()
	for s, dirty := range node.dirty {
		if !dirty {
			continue
		}
		first := s * d.options.SectorBytes
		last := min((s+1)*d.options.SectorBytes, len(node.stable))
		for first < last && node.stable[first] == node.cache[first] {
			first++
		}
		for first < last && node.stable[last-1] == node.cache[last-1] {
			last--
		}
		copy(node.stable[first:(first+last)/2], node.cache[first:])
		node.dirty[s] = false
		d.losses.Torn++
	}
}
