//go:build tinygo && lm3s6965

package lm3s6965

import (
	"device/arm"
	"runtime/volatile"
)

// The registers of UART 0, a PL011.
const (
	uartData          = uartBase + 0x00
	uartFlags         = uartBase + 0x18
	uartDivisor       = uartBase + 0x24
	uartFraction      = uartBase + 0x28 // of the divisor, in 64ths
	uartLineControl   = uartBase + 0x2c
	uartControl       = uartBase + 0x30
	uartInterruptMask = uartBase + 0x38

	receiveEmpty   = 1 << 4 // in uartFlags
	transmitFull   = 1 << 5
	eightBits      = 3 << 5 // in uartLineControl
	enableBothWays = 1<<0 | 1<<8 | 1<<9
	received       = 1 << 4 // in uartInterruptMask
	uartPins       = 3      // of port A
	divisor115200  = 6      // 12.5 MHz / (16 × 115,200)
	fraction115200 = 50
	inputBytes     = 256
)

// Console is the first serial line: 115,200 baud, 8 bits, no parity, no flow control.
type Console struct{}

// input is a ring of unread bytes with one writer, the interrupt, and one
// reader.
var input struct {
	bytes         [inputBytes]volatile.Register8
	written, read volatile.Register8 // modulo 256
}

// OnConsole is called by the receive interrupt.
var OnConsole func()

// Start configures the UART and enables its receive interrupt.
func (Console) Start() {
	register(portA + portAlternate).SetBits(uartPins)
	register(portA + portDigital).SetBits(uartPins)
	register(uartControl).Set(0)
	register(uartDivisor).Set(divisor115200)
	register(uartFraction).Set(fraction115200)
	register(uartLineControl).Set(eightBits)
	register(uartControl).Set(enableBothWays)
	register(uartInterruptMask).Set(received)
	arm.EnableIRQ(uartInterrupt)
}

// uartHandler moves received bytes into the ring, and drops them if it is
// full. The last free place takes a zero, so that the shell learns of the loss.
//
//export IRQ5_Handler
func uartHandler() {
	for register(uartFlags).Get()&receiveEmpty == 0 {
		b := uint8(register(uartData).Get())
		if at := input.written.Get(); at+1 != input.read.Get() {
			if at+2 == input.read.Get() {
				b = 0
			}
			input.bytes[at].Set(b)
			input.written.Set(at + 1)
		}
	}
	OnConsole()
}

// Read returns the next received byte, or false if there is none.
func (Console) Read() (byte, bool) {
	at := input.read.Get()
	if at == input.written.Get() {
		return 0, false
	}
	b := input.bytes[at].Get()
	input.read.Set(at + 1)
	return b, true
}

// Write sends bytes, busy-waiting while the transmitter is full.
func (Console) Write(text []byte) {
	for _, b := range text {
		for register(uartFlags).Get()&transmitFull != 0 {
		}
		register(uartData).Set(uint32(b))
	}
}
