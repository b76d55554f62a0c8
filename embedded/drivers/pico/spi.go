//go:build tinygo && pico && w5500

package pico

import (
	"device/arm"

	"github.com/driftless-raft/driftless/embedded/application"
)

// The wires between the RP2040 and the W5500. The last three are active when low.
const (
	spiRX, spiClock, spiTX            = 16, 18, 19
	selectPin, resetPin, interruptPin = 17, 20, 21
)

const (
	pinsInterrupt = 13
	pinsInte      = ioBankBase + 0x100 + interruptPin/8*4
	levelLow      = 1 << (interruptPin % 8 * 4)
)

func startSPI() {
	const (
		cr0, cr1, cpsr         = spiBase, spiBase + 0x04, spiBase + 0x10
		eightBitsMode0, enable = 7, 1 << 1
		divisor                = 8 // 15.6 MHz, less than half of what the W5500 guarantees
	)
	reset(resetSPI)
	set(cpsr, divisor)
	set(cr0, eightBitsMode0)
	set(cr1, enable)
	// The SPI's own chip select would rise after each byte, and end the transfer.
	set(gpioOutSet, 1<<selectPin|1<<resetPin)
	set(gpioEnableSet, 1<<selectPin|1<<resetPin)
	connect(selectPin, functionSIO)
	connect(resetPin, functionSIO)
	connect(spiClock, functionSPI)
	connect(spiTX, functionSPI)
	connectInput(spiRX, functionSPI)
	connectInput(interruptPin, functionSIO)
	arm.EnableIRQ(pinsInterrupt)
}

// exchange sends a byte and receives one. The RP2040 makes the clock, so the wait ends
// whatever the W5500 does.
func exchange(b byte) byte {
	const dr, sr, notEmpty = spiBase + 0x08, spiBase + 0x0c, 1 << 2
	set(dr, uint32(b))
	for get(sr)&notEmpty == 0 {
	}
	return byte(get(dr))
}

// pulseReset resets the W5500, which needs a pulse of 500 µs. Its link goes down.
func pulseReset() {
	set(gpioOutClear, 1<<resetPin)
	for from := get(timerRawLow); get(timerRawLow)-from < 600; {
	}
	set(gpioOutSet, 1<<resetPin)
}

func interruptAsserted() bool { return get(gpioIn)>>interruptPin&1 == 0 }

// armInterrupt wakes the frame task once, as soon as the pin is low. It triggers on the level, because an edge would be
// lost if a second event came before the first is cleared.
func armInterrupt() { set(pinsInte, levelLow) }

//export IRQ13_Handler
func pinsHandler() {
	// The interrupt controller also remembers a low level that has already ended, such as the one for a sent frame.
	if interruptAsserted() {
		set(pinsInte, 0)
		application.WakeFrames()
	}
}

// holdNetwork delays the interrupt until releaseNetwork. During a flash command it would keep
// the processor from sleeping. The W5500 stores the frames meanwhile.
func holdNetwork()    { arm.DisableIRQ(pinsInterrupt) }
func releaseNetwork() { arm.EnableIRQ(pinsInterrupt) }
