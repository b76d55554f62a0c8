//go:build tinygo

package main

import (
	"runtime/volatile"
	"unsafe"
)

// uart is the board's first serial line, read without interrupt handlers.
// Bytes wait in the device, and block the emulator, until the program reads
// them.
type uart struct{}

func device(address uintptr) *volatile.Register32 {
	return (*volatile.Register32)(unsafe.Pointer(address))
}

// read waits for a byte.
func (uart) read() byte {
	for !received() {
		sleep()
	}
	return receive()
}

// Write implements [packet.Line].
func (uart) Write(bytes []byte) {
	for _, b := range bytes {
		send(b)
	}
}
