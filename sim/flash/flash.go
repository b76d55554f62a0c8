// Package flash simulates NOR flash for testing log storage. Erasing sets all bits of a sector to one, and
// programming a block can only clear bits. The package also simulates every way in which a power failure or ageing
// corrupts sectors and blocks.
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
//
// Not for new code: programs that already use this package keep working in every later release.
package flash

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Choices makes the decisions that a device leaves open, such as a decision tape.
type Choices interface {
	// Draw returns a decision below bound, which is not zero. Zero never causes a fault.
	Draw(bound uint64) uint64
}

// EraseSteps is how many steps an erase of a sector counts for.
const EraseSteps = 4

// Options set the geometry and the endurance of a [Device].
type Options struct {
	Sectors     int64
	SectorBytes int64
	// BlockBytes is the least that can be programmed, a power of two.
	BlockBytes int64
	// PageBytes is how much a chip programs at once, 0 for a byte: of the page in which
	// a power failure falls anything may have been programmed.
	PageBytes int64
	// Endurance is the number of erases after which a sector begins to fail, 0 for
	// never.
	Endurance uint32
}

// ErrOff is what every call returns while there is no power.
var ErrOff = errors.New("flash: there is no power")

// A Device is a simulated NOR flash chip with the methods of TinyGo's machine.BlockDevice. Create it with [New]. A
// Device is not safe for concurrent use.
type Device struct {
	options    Options
	choices    Choices
	cells      []byte
	programmed []bool         // by block, since it was last erased
	weak       map[int64]byte // bits that read at random, by offset
	weakBytes  []int64        // the offsets that ever had such a bit, sorted, so that a read need not try each byte
	low        map[int64]byte // bits that no erase sets
	high       map[int64]byte // bits that no programming clears
	erases     []uint32       // by sector
	faults     []string
	steps      uint64
	cut        uint64 // at this step the power fails, 0 for never
	off        bool
}

// New makes an erased device.
func New(o Options, c Choices) *Device {
	return &Device{
		options: o, choices: c,
		cells:      bytes.Repeat([]byte{0xff}, int(o.Sectors*o.SectorBytes)),
		programmed: make([]bool, o.Sectors*o.SectorBytes/o.BlockBytes),
		erases:     make([]uint32, o.Sectors),
		weak:       map[int64]byte{},
		low:        map[int64]byte{},
		high:       map[int64]byte{},
	}
}

// Clone returns a copy that draws from c.
func (d *Device) Clone(c Choices) *Device {
	e := *d
	e.choices = c
	e.cells, e.programmed, e.erases = slices.Clone(d.cells), slices.Clone(d.programmed), slices.Clone(d.erases)
	e.weak, e.low, e.high = maps.Clone(d.weak), maps.Clone(d.low), maps.Clone(d.high)
	e.weakBytes, e.faults = slices.Clone(d.weakBytes), slices.Clone(d.faults)
	return &e
}

// CutAfter makes the power fail during the next step after the given number of steps.
func (d *Device) CutAfter(steps uint64) { d.cut = d.steps + steps + 1 }

// Off reports whether the power has failed.
func (d *Device) Off() bool { return d.off }

// PowerOn brings the power back, with no failure to come.
func (d *Device) PowerOn() { d.off, d.cut = false, 0 }

// Steps is the number of steps there were.
func (d *Device) Steps() uint64 { return d.steps }

// Faults are the calls that no correct program makes.
func (d *Device) Faults() []string { return d.faults }

// Erases is how many times a sector was erased.
func (d *Device) Erases(sector int64) uint32 { return d.erases[sector] }

// FlipBits flips bits.
func (d *Device) FlipBits(offset int64, bits byte) { d.cells[offset] ^= bits }

// Stick creates stuck bits at an offset: no erase sets those in zero, and no programming clears
// those in unchanged.
func (d *Device) Stick(offset int64, zero, unchanged byte) {
	d.low[offset] |= zero
	d.high[offset] |= unchanged
	d.cells[offset] &^= zero
}

// Fill stores raw bytes, for tests with garbage on the device.
func (d *Device) Fill(offset int64, bytes []byte) { copy(d.cells[offset:], bytes) }

// Size is the number of bytes.
func (d *Device) Size() int64 { return int64(len(d.cells)) }

// WriteBlockSize is the least that can be programmed, in bytes.
func (d *Device) WriteBlockSize() int64 { return d.options.BlockBytes }

// EraseBlockSize is the size of a sector in bytes.
func (d *Device) EraseBlockSize() int64 { return d.options.SectorBytes }

// ReadAt reads bytes. A weak bit reads at random.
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

// WriteAt programs blocks: it clears the bits that are zero in p.
func (d *Device) WriteAt(p []byte, off int64) (int, error) {
	size, block := int64(len(p)), d.options.BlockBytes
	switch {
	case d.off:
		return 0, ErrOff
	case off < 0 || off+size > d.Size() || off%block != 0 || size%block != 0:
		return 0, d.fault("programming %d bytes at %d, which are no blocks of the device", size, off)
	}
	if i := slices.Index(d.programmed[off/block:(off+size)/block], true); i >= 0 {
		return 0, d.fault("the block at %d was programmed a second time", off+int64(i)*block)
	}
	whole := size // the bytes before the one in which the power fails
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
		d.high[at] |= 1 << d.choices.Draw(8)
		d.cells[at] |= d.high[at]
	}
	return len(p), nil
}

// EraseBlocks erases sectors.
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

// program clears a byte's bits for good.
func (d *Device) program(at int64, b byte) {
	clears := ^b &^ d.high[at]
	d.cells[at] &^= clears
	if weak, found := d.weak[at]; found {
		d.weak[at] = weak &^ clears
	}
}

// programAll programs consecutive bytes. Most devices have no flawed bit, and need no look-up for each byte.
func (d *Device) programAll(off int64, p []byte) {
	if len(d.high) == 0 && len(d.weak) == 0 {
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

// fill sets all elements to a value. Copying ever longer parts is many times quicker than setting each element.
func fill[T any](all []T, value T) {
	for done := copy(all, []T{value}); done < len(all); done *= 2 {
		copy(all[done:], all[:done])
	}
}

// bounds are where a sector begins and ends.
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
		d.low[from+int64(d.choices.Draw(uint64(to-from)))] |= 1 << d.choices.Draw(8)
	}
	for at, bits := range d.low {
		if from <= at && at < to {
			d.cells[at] &^= bits
		}
	}
}

func (d *Device) worn(sector int64) bool {
	return d.options.Endurance != 0 && d.erases[sector] > d.options.Endurance
}

// tear leaves what a power failure leaves of a byte that was being programmed, and
// of the page it is in.
func (d *Device) tear(at int64, rest []byte) {
	d.tearByte(at, rest[0])
	if page := d.options.PageBytes; page != 0 && d.choices.Draw(2) == 1 {
		for i := int64(1); i < int64(len(rest)) && (at+i)%page != 0; i++ {
			d.programmed[(at+i)/d.options.BlockBytes] = true
			d.tearByte(at+i, rest[i])
		}
	}
}

// tearByte clears some of the bits of a byte, and leaves others in between.
func (d *Device) tearByte(at int64, b byte) {
	clears := d.cells[at] &^ b &^ d.high[at]
	d.program(at, ^(byte(d.choices.Draw(256)) & clears))
	if d.choices.Draw(2) == 1 {
		if weak := byte(d.choices.Draw(256)) & clears & d.cells[at]; weak != 0 {
			d.weaken(at, weak)
		}
	}
}

// weaken has some bits of a byte read at random.
func (d *Device) weaken(at int64, bits byte) {
	d.weak[at] |= bits
	if i, found := slices.BinarySearch(d.weakBytes, at); !found {
		d.weakBytes = slices.Insert(d.weakBytes, i, at)
	}
}

// tearErase interrupts an erase. The sector ends up unchanged, partly erased, with random bits
// set, with random bits cleared (as chips do before erasing), or erased with weak bits.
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
