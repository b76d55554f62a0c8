//go:build tinygo && pico

package pico

import (
	"device/arm"
	"runtime/volatile"
	"unsafe"
)

// The log has the last 64 KiB of the flash, which pico.ld keeps free. The address and
// the sizes are part of the stored format.
const (
	logBytes    = 64 << 10
	logAt       = 2<<20 - logBytes
	sectorBytes = 4096
	blockBytes  = 4
	pageBytes   = 256 // a program wraps around within a page

	// uncached is where the flash is read past the cache, so that each read reaches it.
	uncached = 0x13000000

	// The data sheet's longest times, tSE and tPP.
	eraseMax, programMax = 400 * millisecond, 3 * millisecond

	pageProgram = 0x02
	sectorErase = 0x20
)

// flash is the log's part of the W25Q16JV. The chip reports no errors; the log reads back
// what it has written.
type flash struct{}

var command [4 + pageBytes]byte

// errOutside refuses an access that would reach the program.
type errOutside struct{}

func (errOutside) Error() string { return "outside the log's flash" }

func outside(at, length int64) bool { return at < 0 || length < 0 || at+length > logBytes }

// Size is in bytes.
func (flash) Size() int64 { return logBytes }

// WriteBlockSize is the size of a block in bytes.
func (flash) WriteBlockSize() int64 { return blockBytes }

// EraseBlockSize is the size of a sector in bytes.
func (flash) EraseBlockSize() int64 { return sectorBytes }

// ReadAt reads bytes.
func (flash) ReadAt(into []byte, at int64) (int, error) {
	if outside(at, int64(len(into))) {
		return 0, errOutside{}
	}
	// Read whole words, because each load is a separate flash command, which takes as long for a byte as for a word.
	var word uint32
	for i := range into {
		address := uncached + logAt + uintptr(at) + uintptr(i)
		if i == 0 || address%4 == 0 {
			word = volatile.LoadUint32((*uint32)(unsafe.Pointer(address &^ 3)))
		}
		into[i] = byte(word >> (address % 4 * 8))
	}
	return len(into), nil
}

// WriteAt programs bytes.
func (flash) WriteAt(bytes []byte, at int64) (int, error) {
	if outside(at, int64(len(bytes))) {
		return 0, errOutside{}
	}
	for done := 0; done < len(bytes); {
		next := uint32(at) + uint32(done)
		length := copy(command[4:4+pageBytes-next%pageBytes], bytes[done:])
		run(pageProgram, next, uint32(length), 200)
		done += length
	}
	return len(bytes), nil
}

// EraseBlocks erases sectors.
func (flash) EraseBlocks(start, count int64) error {
	if outside(start*sectorBytes, count*sectorBytes) {
		return errOutside{}
	}
	for i := range uint32(count) {
		run(sectorErase, (uint32(start)+i)*sectorBytes, 0, 2000)
	}
	return nil
}

// run has the flash execute a command whose data is already in place.
func run(instruction byte, at, dataBytes, pollMicroseconds uint32) {
	at += logAt
	command[0], command[1], command[2], command[3] = instruction, byte(at>>16), byte(at>>8), byte(at)
	holdNetwork()
	state := arm.DisableInterrupts()
	runCommand(&command[0], 4+dataBytes, pollMicroseconds)
	arm.EnableInterrupts(state)
	releaseNetwork()
	serveNow() // Bytes that arrived during the command have left no interrupt pending.
}
