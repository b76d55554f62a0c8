//go:build tinygo && lm3s6965

package main

// UART 0 of the LM3S6965, a PL011.
const (
	uartData          = 0x4000c000
	uartFlags         = 0x4000c018
	uartLineControl   = 0x4000c02c
	uartInterruptMask = 0x4000c038
	uartInterrupt     = 5

	eightBitsWithFifo = 3<<5 | 1<<4
	receiveInterrupts = 1<<4 | 1<<6 // FIFO level and receive timeout
	receiveEmpty      = 1 << 4      // in uartFlags
	transmitFull      = 1 << 5
)

func (uart) start() {
	device(uartLineControl).Set(eightBitsWithFifo)
	device(uartInterruptMask).Set(receiveInterrupts)
	listen(uartInterrupt)
}

func received() bool { return device(uartFlags).Get()&receiveEmpty == 0 }
func receive() byte  { return byte(device(uartData).Get()) }

func send(b byte) {
	for device(uartFlags).Get()&transmitFull != 0 {
	}
	device(uartData).Set(uint32(b))
}
