//go:build tinygo && pico

package pico

// The GPIO numbers of the pins.
const (
	uart0TX, uart0RX     = 0, 1
	consoleTX, consoleRX = 2, 3
	uart1TX, uart1RX     = 4, 5
	firstRelay           = 6
	buttonPin            = 22
	ledPin               = 25
	firstIDPin           = 26
)

// The functions of a pin.
const (
	functionSPI  = 1
	functionUART = 2
	functionSIO  = 5
	functionPIO  = 6
)

const (
	gpioIn                   = sioBase + 0x04
	gpioOutSet, gpioOutClear = sioBase + 0x14, sioBase + 0x18
	gpioEnableSet            = sioBase + 0x24
)

// connect gives a pin to a peripheral. Its pad pulls down, as after a reset.
func connect(pin uintptr, function uint32) { set(ioBankBase+8*pin+4, function) }

// connectInput gives a pin to a peripheral and pulls it up, so that a serial line without
// a sender is idle.
func connectInput(pin uintptr, function uint32) {
	const inputEnable, pullUp, schmitt = 1 << 6, 1 << 3, 1 << 1
	set(padsBase+4*pin+4, inputEnable|pullUp|schmitt)
	connect(pin, function)
}

// SetLED switches the LED. Until the first call, the LED is on while the board may drive
// the relays. Call [Board] first.
func SetLED(on bool) {
	if on {
		set(gpioOutSet, 1<<ledPin)
	} else {
		set(gpioOutClear, 1<<ledPin)
	}
	set(gpioEnableSet, 1<<ledPin)
	connect(ledPin, functionSIO)
}

// Button reports whether GP22 is connected to ground. Call [Board] first.
func Button() bool { return get(gpioIn)>>buttonPin&1 == 0 }

// Millicelsius returns the chip's temperature in thousandths of a degree. The sensor is
// not calibrated, and may be off by several degrees. Call [Board] first.
func Millicelsius() int32 {
	const (
		adcClock, result                  = clocksBase + 0x60, adcBase + 0x04
		enable, sensorEnable, once, ready = 1 << 0, 1 << 1, 1 << 2, 1 << 8
		sensor                            = enable | sensorEnable | 4<<12
	)
	if get(adcClock)&clockEnable == 0 {
		startPLL(pllUSBBase, resetPLLUSB, 100, 5, 5) // 48 MHz
		set(adcClock, clockEnable)
		reset(resetADC)
		set(adcBase, sensor)
		await(adcBase, ready)
	}
	set(adcBase, sensor|once)
	await(adcBase, ready)
	// The sensor gives 706 mV at 27 °C, and 1.721 mV less for each degree more (§4.9.5).
	microvolts := int64(get(result)) * 3_300_000 >> 12
	return int32(27_000 - (microvolts-706_000)*1000/1721)
}
