//go:build unix

package emulator

import (
	"debug/elf"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"
)

// Cut powers the board off. Unread output is lost; the flash keeps everything
// that was programmed.
func (b *Board) Cut() error {
	close(b.poweredOff)
	err := b.serial.end()
	<-b.ended
	return errors.Join(err, b.serial.release())
}

// A FlashWrite is one of the two ways to change a flash.
type FlashWrite string

// These are the kinds of write. Each value names the function of embedded/drivers/smartfusion2 that performs the write.
const (
	Programming FlashWrite = "program" // clears bits within a page
	Erasing     FlashWrite = "erase"   // sets all bits of a sector
)

// ErrNoWrite is what CutWithin returns if the board has not written in time. It still has
// power.
var ErrNoWrite = errors.New("the board does not write to its flash")

// CutWithin lets a number (others) of flash writes of one kind complete, and
// cuts the power during the next. A random part of that write survives, down
// to single bits. The board needs a flash and a debugger. Each completed write
// stalls it for a few milliseconds.
//
// QEMU never tears a page: it updates the file when the command completes. So
// the board is stopped before and after the write, and the difference is
// partly reverted.
func (b *Board) CutWithin(write FlashWrite, others int, within time.Duration, random *rand.Rand) error {
	address, err := functionAddress(b.options.Program, write)
	if err != nil {
		return err
	}
	d, err := attach(b.options.Debugger)
	if err != nil {
		return err
	}
	defer func() { _ = d.socket.Close() }() // no writes are pending
	until := time.Now().Add(within)
	for range others + 1 {
		if err := d.run(address, until); err != nil {
			return errors.Join(err, d.detach())
		}
	}
	before, after, err := b.finishWrite(d)
	if err := errors.Join(err, b.Cut()); err != nil {
		return err
	}
	tearWrite(before, after, random)
	return os.WriteFile(b.options.Flash, after, 0o600)
}

// finishWrite runs the write at which the board is stopped, and returns the
// flash's contents before and after.
func (b *Board) finishWrite(d *debugger) (before, after []byte, err error) {
	if before, err = os.ReadFile(b.options.Flash); err != nil {
		return nil, nil, err
	}
	end, err := d.returnAddress()
	if err != nil {
		return nil, nil, err
	}
	if err := d.run(end, time.Time{}); err != nil {
		return nil, nil, err
	}
	after, err = os.ReadFile(b.options.Flash)
	return before, after, err
}

// tearWrite partly reverts a write. Bytes before a random position survive.
// After it, either one byte or all bytes keep a random subset of their changed
// bits.
func tearWrite(before, after []byte, random *rand.Rand) {
	var changed []int
	for at := range after {
		if after[at] != before[at] {
			changed = append(changed, at)
		}
	}
	if len(changed) == 0 {
		return
	}
	torn := random.IntN(len(changed))
	alone := random.IntN(2) == 0
	for i, at := range changed[torn:] {
		undone := byte(0xff)
		if i == 0 || !alone {
			undone = byte(random.Uint32())
		}
		after[at] ^= (after[at] ^ before[at]) & undone
	}
}

// functionAddress looks up the driver function for a kind of flash write.
func functionAddress(program string, write FlashWrite) (uint32, error) {
	file, err := elf.Open(program)
	if err != nil {
		return 0, fmt.Errorf("the program of a board: %w", err)
	}
	defer func() { _ = file.Close() }() // it was read only
	symbols, err := file.Symbols()
	if err != nil {
		return 0, fmt.Errorf("the program %s has no symbol table: %w", program, err)
	}
	for i := range symbols {
		if strings.HasSuffix(symbols[i].Name, "/smartfusion2."+string(write)) {
			return uint32(symbols[i].Value), nil
		}
	}
	return 0, fmt.Errorf("the program %s has no function to %s the flash", program, write)
}
