//go:build tinygo && smartfusion2

package smartfusion2

import (
	"device/arm"
	"runtime/volatile"

	"github.com/driftless-raft/driftless/raft"
)

// The registers of the two timers of 32 bits, which count down.
const (
	timerValue   = 0x00
	timerLoad    = 0x04
	timerControl = 0x0c
	timerRaw     = 0x10 // the raw interrupt status; writing 1 clears it

	timer1 = timerBase
	timer2 = timerBase + 0x18

	timerEnable    = 1 << 0
	timerOneShot   = 1 << 1
	timerInterrupt = 1 << 2
)

// A timer counts APB clocks, at 100 MHz.
const nanosecondsPerClock = 10

// maxWaitClocks caps a wait so that it fits the register of timer 2.
const maxWaitClocks = 1 << 31

// Processor is the Cortex-M3 with its clock: timer 1 runs freely and wraps
// every 43 s, and timer 2 ends a wait. The clock keeps running during sleep.
type Processor struct{}

var wraps volatile.Register32 // of timer 1

// Start starts the clock.
func (Processor) Start() {
	register(timer1 + timerLoad).Set(1<<32 - 1)
	register(timer1 + timerControl).Set(timerEnable | timerInterrupt)
	enable(timer1Interrupt)
	enable(timer2Interrupt)
}

//export IRQ14_Handler
func timer1Handler() {
	register(timer1 + timerRaw).Set(1)
	wraps.Set(wraps.Get() + 1)
}

// timer2Handler releases expired relays. The interrupt itself ends a sleep.
//
//export IRQ15_Handler
func timer2Handler() {
	register(timer2 + timerRaw).Set(1)
	releaseIfExpired()
}

// Now is how long the clock has been running.
func (Processor) Now() raft.Instant {
	state := arm.DisableInterrupts()
	now := now()
	arm.EnableInterrupts(state)
	return now
}

// now is Now for callers that have masked interrupts.
func now() raft.Instant {
	count := ^register(timer1 + timerValue).Get()
	turn := wraps.Get()
	if register(timer1+timerRaw).Get()&1 != 0 {
		// The handler has not counted this wraparound yet. The first read may
		// have come before or after it, so read again.
		count = ^register(timer1 + timerValue).Get()
		turn++
	}
	return raft.Instant(uint64(turn)<<32|uint64(count)) * nanosecondsPerClock
}

// Mask keeps interrupts from being handled.
func (Processor) Mask() { arm.AsmFull("cpsid i", nil) }

// Unmask lets pending interrupts run.
func (Processor) Unmask() { arm.AsmFull("cpsie i", nil) }

// Wait sleeps until an interrupt is pending, by timer 2 at an instant.
func (Processor) Wait(until raft.Instant) {
	if until <= now() {
		return
	}
	alarm(until)
	arm.Asm("wfi")
}

// alarm sets timer 2 to fire no later than until, and no later than the relays
// expire. Interrupts must be masked.
func alarm(until raft.Instant) {
	if driven != 0 {
		until = min(until, drivenUntil)
	}
	now := now()
	clocks := min(uint64(until-min(until, now))/nanosecondsPerClock+1, maxWaitClocks)
	register(timer2 + timerControl).Set(0)
	register(timer2 + timerRaw).Set(1)
	register(timer2 + timerLoad).Set(uint32(clocks))
	register(timer2 + timerControl).Set(timerEnable | timerOneShot | timerInterrupt)
}

// The watchdog resets the microcontroller subsystem unless it is refreshed in time. The device's configuration enables
// the watchdog and sets its timeout.
const (
	watchdogRefresh = 0x0c
	refreshKey      = 0xac15de42
)

// Refresh tells the watchdog that the program is alive.
func (Processor) Refresh() { register(watchdogBase + watchdogRefresh).Set(refreshKey) }
