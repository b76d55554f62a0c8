//go:build tinygo && smartfusion2

package main

// UART 0 of the SmartFusion2, a 16550 whose registers are four bytes apart.
const (
	uartData            = 0x40000000
	uartInterruptEnable = 0x40000004
	uartFifoControl     = 0x40000008
	uartLineControl     = 0x4000000c
	uartLineStatus      = 0x40000014
	uartInterrupt       = 10

	receivedAvailable = 1 << 0
	fifoOf14          = 3<<6 | 1 // an interrupt for 14 bytes, or when no more come
	eightBits         = 3
	divisorAccess     = 1 << 7 // the first two registers are the clock's divisor
	fastest           = 1
	dataReady         = 1 << 0 // in uartLineStatus
	holdingEmpty      = 1 << 5
)

func (uart) start() {
	device(uartLineControl).Set(divisorAccess)
	device(uartData).Set(fastest)
	device(uartInterruptEnable).Set(0)
	device(uartLineControl).Set(eightBits)
	device(uartFifoControl).Set(fifoOf14)
	device(uartInterruptEnable).Set(receivedAvailable)
	listen(uartInterrupt)
}

func received() bool { return device(uartLineStatus).Get()&dataReady != 0 }
func receive() byte  { return byte(device(uartData).Get()) }

func send(b byte) {
	for device(uartLineStatus).Get()&holdingEmpty == 0 {
	}
	device(uartData).Set(uint32(b))
}

// Timer 1 counts down at 100 MHz. It runs only during a measurement: an
// emulator that counts instructions skips idle time, and would spin while a
// timer runs.
const (
	timerValue   = 0x40004000
	timerLoad    = 0x40004004
	timerControl = 0x4000400c
	timerEnable  = 1 << 0
)

func startClock() {
	device(timerLoad).Set(1<<32 - 1)
	device(timerControl).Set(timerEnable)
}

// stopClock returns how many clocks it has been running for.
func stopClock() uint32 {
	clocks := ^device(timerValue).Get()
	device(timerControl).Set(0)
	return clocks
}
