//go:build tinygo && pico

package pico

import (
	"runtime/volatile"
	"unsafe"
)

// The addresses of the peripherals.
const (
	clocksBase   = 0x40008000
	resetsBase   = 0x4000c000
	psmBase      = 0x40010000
	ioBankBase   = 0x40014000
	padsBase     = 0x4001c000
	xoscBase     = 0x40024000
	pllSysBase   = 0x40028000
	pllUSBBase   = 0x4002c000
	uart0Base    = 0x40034000
	uart1Base    = 0x40038000
	spiBase      = 0x4003c000
	adcBase      = 0x4004c000
	timerBase    = 0x40054000
	watchdogBase = 0x40058000
	roscBase     = 0x40060000
	pioBase      = 0x50200000
	sioBase      = 0xd0000000

	// A write at these distances from a register sets or clears the given bits. SIO has
	// registers of its own for that.
	setBits   = 0x2000
	clearBits = 0x3000
)

// The peripherals' bits in RESETS.
const (
	resetADC    = 1 << 0
	resetIOBank = 1 << 5
	resetPads   = 1 << 8
	resetPIO    = 1 << 10
	resetPLLSys = 1 << 12
	resetPLLUSB = 1 << 13
	resetSPI    = 1 << 16
	resetTimer  = 1 << 21
	resetUARTs  = 3 << 22
)

func get(address uintptr) uint32 { return volatile.LoadUint32((*uint32)(unsafe.Pointer(address))) }

func set(address uintptr, value uint32) {
	volatile.StoreUint32((*uint32)(unsafe.Pointer(address)), value)
}

// await waits until bits of a register are set.
func await(address uintptr, bits uint32) {
	for get(address)&bits != bits {
	}
}

// reset takes peripherals through a reset. Their clocks must run.
func reset(peripherals uint32) {
	const resetDone = resetsBase + 0x08
	set(resetsBase+setBits, peripherals)
	set(resetsBase+clearBits, peripherals)
	await(resetDone, peripherals)
}
