//go:build tinygo && smartfusion2

package smartfusion2

import "runtime/volatile"

// The registers of UART 0, a 16550, four bytes apart.
const (
	uartData            = uartBase + 0x00
	uartInterruptEnable = uartBase + 0x04
	uartFifoControl     = uartBase + 0x08
	uartLineControl     = uartBase + 0x0c
	uartLineStatus      = uartBase + 0x14

	receivedAvailable = 1 << 0 // in uartInterruptEnable
	fifoEnable        = 1 << 0
	eightBits         = 3
	dataReady         = 1 << 0 // in uartLineStatus
	holdingEmpty      = 1 << 5
)

// Console is the board's serial line, without flow control: 115,200 baud, 8 bits, no
// parity, as the boot loader has left it.
type Console struct{}

// input is a ring of unread bytes with one writer, the interrupt, and one
// reader.
var input struct {
	bytes         [256]volatile.Register8
	written, read volatile.Register8 // modulo 256
}

// OnConsole is called by the receive interrupt.
var OnConsole func()

// Start configures the UART and enables its receive interrupt.
func (Console) Start() {
	register(uartLineControl).Set(eightBits)
	register(uartFifoControl).Set(fifoEnable)
	register(uartInterruptEnable).Set(receivedAvailable)
	enable(uartInterrupt)
}

// uartHandler moves received bytes into the ring, and drops them if it is
// full. The last free place takes a zero, so that the shell learns of the loss.
//
//export IRQ10_Handler
func uartHandler() {
	for register(uartLineStatus).Get()&dataReady != 0 {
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
		for register(uartLineStatus).Get()&holdingEmpty == 0 {
		}
		register(uartData).Set(uint32(b))
	}
}
