//go:build tinygo && driftless_virt

package main

import (
	"device/riscv"
	"runtime/volatile"
	"unsafe"
)

// The 16550 of QEMU's machine virt, whose registers are bytes, and the interrupt
// controller (PLIC) between it and the processor.
const (
	uartBase      = 0x1000_0000
	uartInterrupt = 10

	interruptPriority  = 0x0c00_0000 + 4*uartInterrupt
	interruptEnable    = 0x0c00_2000
	interruptThreshold = 0x0c20_0000
	interruptClaim     = 0x0c20_0004

	receivedAvailable = 1 << 0
	fifoOf14          = 3<<6 | 1 // an interrupt for 14 bytes, or when no more come
	eightBits         = 3
	divisorAccess     = 1 << 7 // the first two registers are the clock's divisor
	fastest           = 1
	dataReady         = 1 << 0 // in the line's status
	holdingEmpty      = 1 << 5
)

// The registers, from the base on.
const (
	data = iota
	interruptsEnabled
	fifoControl
	lineControl
	_
	lineStatus
)

func byteRegister(at uintptr) *volatile.Register8 {
	return (*volatile.Register8)(unsafe.Pointer(uartBase + at))
}

func (uart) start() {
	byteRegister(lineControl).Set(divisorAccess)
	byteRegister(data).Set(fastest)
	byteRegister(interruptsEnabled).Set(0)
	byteRegister(lineControl).Set(eightBits)
	byteRegister(fifoControl).Set(fifoOf14)
	byteRegister(interruptsEnabled).Set(receivedAvailable)
	device(interruptPriority).Set(1)
	device(interruptEnable).Set(1 << uartInterrupt)
	device(interruptThreshold).Set(0)
	riscv.MIE.SetBits(riscv.MIE_MEIE)
}

func received() bool { return byteRegister(lineStatus).Get()&dataReady != 0 }
func receive() byte  { return byteRegister(data).Get() }

func send(b byte) {
	for byteRegister(lineStatus).Get()&holdingEmpty == 0 {
	}
	byteRegister(data).Set(b)
}

// sleep waits until a byte may have arrived. The interrupt ends the wait
// without running a handler; claiming it allows the next one.
func sleep() {
	riscv.Asm("wfi")
	device(interruptClaim).Set(device(interruptClaim).Get())
}
