//go:build tinygo && pico

package pico

import (
	"device/arm"

	"github.com/driftless-raft/driftless/raft"
)

const (
	crystalMHz = 12
	systemHz   = 125_000_000

	// watchdogMicroseconds is near the most that the counter holds, because one turn of the
	// program may erase several sectors.
	watchdogMicroseconds = 8_000_000
)

const (
	timerAlarm0   = timerBase + 0x10
	timerRawHigh  = timerBase + 0x24
	timerRawLow   = timerBase + 0x28
	timerDbgPause = timerBase + 0x2c
	timerIntr     = timerBase + 0x34
	timerInte     = timerBase + 0x38

	alarmInterrupt = 0
	clockEnable    = 1 << 11
)

// startClocks moves the chip from its ring oscillator to the crystal (data sheet §2.15).
func startClocks() {
	const (
		xoscStatus, xoscStartup = xoscBase + 0x04, xoscBase + 0x0c
		xoscRange, xoscEnable   = 0xaa0, 0xfab << 12
		xoscStable              = 1 << 31

		refCtrl, refSelected = clocksBase + 0x30, clocksBase + 0x38
		sysCtrl, sysSelected = clocksBase + 0x3c, clocksBase + 0x44
		periCtrl             = clocksBase + 0x48
		refFromCrystal       = 2
		sysFromRef           = 0
		sysFromPLL           = 1

		watchdogTick, tickEnable = watchdogBase + 0x2c, 1 << 9
	)
	set(xoscBase, xoscRange)
	set(xoscStartup, 64*crystalMHz*1000/256) // 64 ms, as TinyGo waits for slow crystals
	set(xoscBase+setBits, xoscEnable)
	await(xoscStatus, xoscStable)

	// After a debugger's restart the processor may still run on the PLL, which is reset next.
	set(sysCtrl+clearBits, sysFromPLL)
	await(sysSelected, 1<<sysFromRef)
	set(refCtrl, refFromCrystal)
	await(refSelected, 1<<refFromCrystal)
	startPLL(pllSysBase, resetPLLSys, 125, 6, 2)
	set(sysCtrl, sysFromRef) // the auxiliary source may change only while it is not selected
	set(sysCtrl, sysFromPLL)
	await(sysSelected, 1<<sysFromPLL)
	set(periCtrl, clockEnable)

	set(watchdogTick, tickEnable|crystalMHz) // a microsecond, for the timer too
	reset(resetTimer)
	set(timerDbgPause, 0) // a lease must expire under a debugger too
	set(timerInte, 1)
	arm.EnableIRQ(alarmInterrupt)
}

// startPLL makes a PLL multiply the crystal's frequency and divide it twice (§2.18).
func startPLL(pll uintptr, resetBit, factor, divisor1, divisor2 uint32) {
	const (
		pwr, fbdiv, prim     = 0x04, 0x08, 0x0c
		pd, postdivpd, vcopd = 1 << 0, 1 << 3, 1 << 5
		lock                 = 1 << 31
	)
	reset(resetBit)
	set(pll+fbdiv, factor)
	set(pll+pwr+clearBits, pd|vcopd)
	await(pll, lock)
	set(pll+prim, divisor1<<16|divisor2<<12)
	set(pll+pwr+clearBits, postdivpd)
}

func startWatchdog() {
	const (
		wdsel             = psmBase + 0x08
		allButOscillators = 0x1fffc
		enable            = 1 << 30
	)
	set(wdsel, allButOscillators)
	processor{}.Refresh()
	set(watchdogBase, enable)
}

// seed collects noise from the ring oscillator. Successive bits are correlated, so many
// are mixed into each bit of the result.
func seed() (noise uint64) {
	const randomBit = roscBase + 0x1c
	for range 1024 {
		noise = (noise<<7 | noise>>57) + uint64(get(randomBit)&1)
	}
	return noise
}

// processor is core 0 with the timer, which counts microseconds in 64 bits, also during
// sleep and flash commands.
type processor struct{}

func microseconds() uint64 {
	for {
		high, low := get(timerRawHigh), get(timerRawLow)
		if high == get(timerRawHigh) {
			return uint64(high)<<32 | uint64(low)
		}
	}
}

// Now is how long the timer has been running.
func (processor) Now() raft.Instant { return raft.Instant(microseconds() * 1000) }

// Mask keeps interrupts from being handled.
func (processor) Mask() { arm.AsmFull("cpsid i", nil) }

// Unmask lets pending interrupts run.
func (processor) Unmask() { arm.AsmFull("cpsie i", nil) }

// Wait sleeps until an interrupt is pending, by the alarm at an instant.
func (processor) Wait(until raft.Instant) {
	now := microseconds()
	if uint64(until) <= now*1000 {
		return
	}
	// The processor has no instruction to divide by 1000. These shifts end the sleep 0.06% early.
	sleep := uint32(min((uint64(until)-now*1000)>>10, 1<<30))
	at := uint32(now) + sleep + sleep>>6 + sleep>>7 + 1
	// The alarm compares 32 bits for equality, so it misses a time that is already past.
	set(timerAlarm0, at)
	if int32(at-get(timerRawLow)) > 0 {
		arm.Asm("wfi")
	}
}

//export IRQ0_Handler
func alarmHandler() { set(timerIntr, 1) }

// Refresh tells the watchdog that the program is alive.
func (processor) Refresh() {
	const load = watchdogBase + 0x04
	set(load, 2*watchdogMicroseconds) // it counts twice a tick: erratum RP2040-E1
}
