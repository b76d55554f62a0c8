// Package flash simulates NOR flash for testing log storage. Erasing sets all bits of a sector to one, and programming
// a block can only clear bits. The package also simulates writes and erases that a power failure interrupts, and bits
// that get stuck as a sector wears out.
//
//	d := flash.New(flash.Options{Sectors: 12, SectorBytes: 4096, BlockBytes: 4}, choices)
//	d.CutAfter(1234) // the power fails during the 1,235th step from now
//	… write to d until d.Off() …
//	d.PowerOn()
//
// A step is the programming of one byte, or one of the [EraseSteps] stages of erasing a sector. The device is
// deterministic: it takes every decision from [Choices], and a choice of zero never causes a fault.
//
// A block may be programmed only once between two erases, as flash memory with error correction requires.
// [Device.Faults] reports violations of this restriction.
package flash

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Choices is the source of all of a device's random decisions. A simulator can record and replay the decisions.
type Choices interface {
	// Draw returns a number from 0 to bound-1. The bound is never zero, and a result of zero never causes a fault.
	Draw(bound uint64) uint64
}

// EraseSteps is the number of steps that erasing one sector takes.
const EraseSteps = 4

// Options set the geometry and the endurance of a [Device].
type Options struct {
	Sectors     int64
	SectorBytes int64
	// BlockBytes is the smallest unit that can be programmed. It must be a power of two.
	BlockBytes int64
	// PageBytes is how many bytes the chip programs at once, or 0 if it programs byte by byte. A power failure may
	// leave the rest of the current page partly programmed.
	PageBytes int64
	// Endurance is the number of erases after which a sector begins to develop stuck bits. With 0, sectors never wear
	// out.
	Endurance uint32
}

// ErrOff is the error of every read, write and erase while the power is off.
var ErrOff = errors.New("flash: there is no power")

// A Device is a simulated NOR flash chip with the methods of TinyGo's machine.BlockDevice. Create it with [New]. A
// Device is not safe for concurrent use.
type Device struct {
	options    Options
	choices    Choices
	cells      []byte
	programmed []bool         // for each block, whether it needs an erase before it may be programmed
	weak       map[int64]byte // bits that read at random, by offset
	weakBytes  []int64        // the sorted offsets that ever had a weak bit, so that a read need not look up each byte
	stuckLow   map[int64]byte // bits that are stuck at zero, by offset
	stuckHigh  map[int64]byte // bits that programming cannot clear, by offset
	erases     []uint32       // the number of erases of each sector
	faults     []string
	steps      uint64
	cut        uint64 // the step during which the power fails, or 0 for never
	off        bool
}

// New returns a device on which all sectors are erased.
func New(o Options, c Choices) *Device {
	return &Device{
		options: o, choices: c,
		cells:      bytes.Repeat([]byte{0xff}, int(o.Sectors*o.SectorBytes)),
		programmed: make([]bool, o.Sectors*o.SectorBytes/o.BlockBytes),
		erases:     make([]uint32, o.Sectors),
		weak:       map[int64]byte{},
		stuckLow:   map[int64]byte{},
		stuckHigh:  map[int64]byte{},
	}
}

// Clone returns an independent copy of the device, which takes its decisions from c.
func (d *Device) Clone(c Choices) *Device {
	e := *d
	e.choices = c
	e.cells = slices.Clone(d.cells)
	e.programmed = slices.Clone(d.programmed)
	e.erases = slices.Clone(d.erases)
	e.weak = maps.Clone(d.weak)
	e.stuckLow = maps.Clone(d.stuckLow)
	e.stuckHigh = maps.Clone(d.stuckHigh)
	e.weakBytes = slices.Clone(d.weakBytes)
	e.faults = slices.Clone(d.faults)
	return &e
}

// CutAfter lets the given number of steps complete, and makes the power fail during the following step. A step programs
// one byte, or is one of the [EraseSteps] stages of erasing a sector.
func (d *Device) CutAfter(steps uint64) { d.cut = d.steps + steps + 1 }

// Off reports whether the power has failed.
func (d *Device) Off() bool { return d.off }

// PowerOn restores the power, and cancels any power failure that CutAfter has scheduled.
func (d *Device) PowerOn() {
	d.off = false
	d.cut = 0
}

// Steps returns the number of steps that the device has taken: one for each programmed byte, and [EraseSteps] for each
// erased sector. A step that a power failure has interrupted counts too.
func (d *Device) Steps() uint64 { return d.steps }

// Faults describes each misuse of the device so far: an access that was out of range, a write that was misaligned, or
// an attempt to program a block twice without an erase in between.
func (d *Device) Faults() []string { return d.faults }

// Erases returns how many times a sector has been erased.
func (d *Device) Erases(sector int64) uint32 { return d.erases[sector] }

// FlipBits inverts the given bits of the byte at an offset.
func (d *Device) FlipBits(offset int64, bits byte) { d.cells[offset] ^= bits }

// Stick creates stuck bits in the byte at an offset. Both other arguments are bit masks. The bits of the mask zero are
// cleared, and stay cleared after an erase. The bits of the mask unchanged can no longer be cleared by programming.
func (d *Device) Stick(offset int64, zero, unchanged byte) {
	d.stuckLow[offset] |= zero
	d.stuckHigh[offset] |= unchanged
	d.cells[offset] &^= zero
}

// Fill overwrites bytes directly, without the restrictions of programming, so that a test can put garbage on the
// device.
func (d *Device) Fill(offset int64, bytes []byte) { copy(d.cells[offset:], bytes) }

// Size returns the size of the device in bytes.
func (d *Device) Size() int64 { return int64(len(d.cells)) }

// WriteBlockSize returns the size in bytes of the smallest unit that can be programmed.
func (d *Device) WriteBlockSize() int64 { return d.options.BlockBytes }

// EraseBlockSize returns the size of a sector in bytes.
func (d *Device) EraseBlockSize() int64 { return d.options.SectorBytes }

// ReadAt reads len(p) bytes at an offset. A weak bit, which an interrupted write or erase can leave behind, has a
// random value in each read.
func (d *Device) ReadAt(p []byte, off int64) (int, error) {
	switch {
	case d.off:
		return 0, ErrOff
	case off < 0 || off+int64(len(p)) > d.Size():
		return 0, d.fault("a read of %d bytes at %d, outside of the device", len(p), off)
	}
	copy(p, d.cells[off:])
	first, _ := slices.BinarySearch(d.weakBytes, off)
	for _, at := range d.weakBytes[first:] {
		if at >= off+int64(len(p)) {
			break
		}
		if weak := d.weak[at]; weak != 0 {
			p[at-off] = p[at-off]&^weak | byte(d.choices.Draw(256))&weak
		}
	}
	return len(p), nil
}

// WriteAt programs whole blocks: it clears the bits that are zero in p. It returns an error if the range is not aligned
// to blocks or lies outside the device, or if a block needs an erase first. It returns [ErrOff] if the power is off, or
// fails during the write.
func (d *Device) WriteAt(p []byte, off int64) (int, error) {
	size := int64(len(p))
	block := d.options.BlockBytes
	switch {
	case d.off:
		return 0, ErrOff
	case off < 0 || off+size > d.Size() || off%block != 0 || size%block != 0:
		return 0, d.fault("programming %d bytes at %d, which are no blocks of the device", size, off)
	}
	if i := slices.Index(d.programmed[off/block:(off+size)/block], true); i >= 0 {
		return 0, d.fault("the block at %d was programmed a second time", off+int64(i)*block)
	}
	whole := size // how many bytes are programmed before the power fails
	if d.cut > d.steps {
		whole = int64(min(uint64(size), d.cut-d.steps-1))
	}
	d.steps += uint64(whole)
	d.programAll(off, p[:whole])
	fill(d.programmed[off/block:(off+whole)/block], true)
	if whole < size {
		d.step()
		d.programmed[(off+whole)/block] = true
		d.tear(off+whole, p[whole:])
		return int(whole), ErrOff
	}
	if sector := off / d.options.SectorBytes; d.worn(sector) && d.choices.Draw(64) == 63 {
		at := off + int64(d.choices.Draw(uint64(size)))
		d.stuckHigh[at] |= 1 << d.choices.Draw(8)
		d.cells[at] |= d.stuckHigh[at]
	}
	return len(p), nil
}

// EraseBlocks erases count sectors, beginning with sector number start.
func (d *Device) EraseBlocks(start, count int64) error {
	switch {
	case d.off:
		return ErrOff
	case start < 0 || count < 0 || start+count > d.options.Sectors:
		return d.fault("erasing %d sectors from %d, outside of the device", count, start)
	}
	for sector := start; sector < start+count; sector++ {
		for range EraseSteps {
			if d.step() {
				d.tearErase(sector)
				return ErrOff
			}
		}
		d.erase(sector)
	}
	return nil
}

func (d *Device) fault(format string, arguments ...any) error {
	text := fmt.Sprintf(format, arguments...)
	d.faults = append(d.faults, text)
	return errors.New("flash: " + text)
}

// step counts a step and reports whether the power fails within it.
func (d *Device) step() bool {
	d.steps++
	d.off = d.off || d.steps == d.cut
	return d.off
}

// program clears the bits of a byte that are zero in b, except for stuck bits. A bit that it clears no longer reads at
// random.
func (d *Device) program(at int64, b byte) {
	clears := ^b &^ d.stuckHigh[at]
	d.cells[at] &^= clears
	if weak, found := d.weak[at]; found {
		d.weak[at] = weak &^ clears
	}
}

// programAll programs consecutive bytes. It has a fast path without map lookups, because most devices have no stuck or
// weak bits.
func (d *Device) programAll(off int64, p []byte) {
	if len(d.stuckHigh) == 0 && len(d.weak) == 0 {
		cells := d.cells[off:][:len(p)]
		for i, b := range p {
			cells[i] &= b
		}
		return
	}
	for i, b := range p {
		d.program(off+int64(i), b)
	}
}

// fill sets all elements to a value. It doubles the filled part with each copy, which is much faster than setting each
// element.
func fill[T any](all []T, value T) {
	for done := copy(all, []T{value}); done < len(all); done *= 2 {
		copy(all[done:], all[:done])
	}
}

// bounds returns the offsets of a sector's first byte and of the byte after its last.
func (d *Device) bounds(sector int64) (from, to int64) {
	return sector * d.options.SectorBytes, (sector + 1) * d.options.SectorBytes
}

func (d *Device) erase(sector int64) {
	from, to := d.bounds(sector)
	d.erases[sector]++
	fill(d.cells[from:to], 0xff)
	clear(d.programmed[from/d.options.BlockBytes : to/d.options.BlockBytes])
	maps.DeleteFunc(d.weak, func(at int64, _ byte) bool { return from <= at && at < to })
	if d.worn(sector) && d.choices.Draw(8) == 7 {
		d.stuckLow[from+int64(d.choices.Draw(uint64(to-from)))] |= 1 << d.choices.Draw(8)
	}
	for at, bits := range d.stuckLow {
		if from <= at && at < to {
			d.cells[at] &^= bits
		}
	}
}

func (d *Device) worn(sector int64) bool {
	return d.options.Endurance != 0 && d.erases[sector] > d.options.Endurance
}

// tear simulates a power failure while the byte at an offset is being programmed. That byte is partly programmed. The
// write's following bytes in the same page may be partly programmed too.
func (d *Device) tear(at int64, rest []byte) {
	d.tearByte(at, rest[0])
	if page := d.options.PageBytes; page != 0 && d.choices.Draw(2) == 1 {
		for i := int64(1); i < int64(len(rest)) && (at+i)%page != 0; i++ {
			d.programmed[(at+i)/d.options.BlockBytes] = true
			d.tearByte(at+i, rest[i])
		}
	}
}

// tearByte clears a random subset of the bits that programming b would clear. Some of the bits that it failed to clear
// may become weak, which means that they read at random.
func (d *Device) tearByte(at int64, b byte) {
	clears := d.cells[at] &^ b &^ d.stuckHigh[at]
	d.program(at, ^(byte(d.choices.Draw(256)) & clears))
	if d.choices.Draw(2) == 1 {
		if weak := byte(d.choices.Draw(256)) & clears & d.cells[at]; weak != 0 {
			d.weaken(at, weak)
		}
	}
}

// weaken marks bits of a byte as weak, so that they have a random value in each read.
func (d *Device) weaken(at int64, bits byte) {
	d.weak[at] |= bits
	if i, found := slices.BinarySearch(d.weakBytes, at); !found {
		d.weakBytes = slices.Insert(d.weakBytes, i, at)
	}
}

// tearErase simulates a power failure during an erase. It chooses one of five outcomes for the sector: nothing changes;
// only a prefix is erased; random bits are set; random bits are cleared, because chips program a sector before they
// erase it; or the sector is erased, but a few bits read at random.
func (d *Device) tearErase(sector int64) {
	from, to := d.bounds(sector)
	fill(d.programmed[from/d.options.BlockBytes:to/d.options.BlockBytes], true)
	switch d.choices.Draw(5) {
	case 1:
		part := from + int64(d.choices.Draw(uint64(to-from)+1))
		fill(d.cells[from:part], 0xff)
	case 2:
		for at := from; at < to; at++ {
			d.cells[at] |= byte(d.choices.Draw(256))
		}
	case 3:
		for at := from; at < to; at++ {
			few := byte(d.choices.Draw(256))
			few &= byte(d.choices.Draw(256))
			d.cells[at] &= few
		}
	case 4:
		fill(d.cells[from:to], 0xff)
		for range 4 {
			d.weaken(from+int64(d.choices.Draw(uint64(to-from))), byte(d.choices.Draw(256)))
		}
	}
}
