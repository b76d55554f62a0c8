//go:build tinygo && cortexm

// Board runs a single-node cluster on a Cortex-M. Use it as the starting point for porting Driftless to your own
// board, and see embedded/PORTING.md for the next steps.
//
//	embedded/tinygo/build -o board.elf -board lm3s6965evb ./examples/board
//
// The example uses SysTick as its clock, which almost every Cortex-M has. The serial line is UART 0 of an LM3S6965, so
// on another board, replace the UART code with TinyGo's machine.Serial.
package main

import (
	"device/arm"
	"runtime/volatile"
	"unsafe"

	"github.com/driftless-raft/driftless/embedded/application"
	_ "github.com/driftless-raft/driftless/embedded/tinygo/target" // Omit this import if you use one of TinyGo's own targets.
	"github.com/driftless-raft/driftless/raft"
)

const (
	processorHz    = 12_500_000
	ticksPerSecond = 1000
	millisecond    = 1_000_000 // A raft.Instant counts nanoseconds.
)

func main() {
	if err := arm.SetupSystemTimer(processorHz / ticksPerSecond); err != nil {
		return
	}
	application.RunBank(&application.Board{
		Processor: processor{},
		Serial:    serial{},
		Network:   network{},
		Relays:    relays{},
		Log:       application.RAMLog(),
	})
}

// These variables are shared with the tick handler, so other code masks interrupts for any access that is not atomic.
var (
	now       raft.Instant
	driven    uint16       // the bit mask of the relays that are on
	releaseAt raft.Instant // when the tick handler switches the relays off
)

// tick is the handler of the SysTick interrupt, which fires once per millisecond.
//
//export SysTick_Handler
func tick() {
	now += millisecond
	if now >= releaseAt {
		driven = 0 // On your board, set the relays' pins low here.
	}
	if now%(10*millisecond) == 0 {
		application.WakeShell() // On your board, call this from the UART's receive interrupt instead of polling.
	}
}

// processor implements [application.Processor]. Its Wait ignores the deadline, and sleeps only until the next tick. On
// a battery-powered board, set a timer for the deadline instead.
type processor struct{}

func (processor) Now() raft.Instant {
	state := arm.DisableInterrupts()
	instant := now
	arm.EnableInterrupts(state)
	return instant
}

func (processor) Mask()             { arm.AsmFull("cpsid i", nil) }
func (processor) Unmask()           { arm.AsmFull("cpsie i", nil) }
func (processor) Wait(raft.Instant) { arm.Asm("wfi") }
func (processor) Refresh()          {} // If your board has a watchdog, refresh it here.

// serial implements [application.Serial] with the registers of the UART. With TinyGo's package machine, use the methods
// Buffered, ReadByte and Write of machine.Serial instead. The buffer of machine.Serial drops input silently, so when
// that buffer is full, clear it and return a zero byte to report the loss.
type serial struct{}

var (
	uartData  = (*volatile.Register32)(unsafe.Pointer(uintptr(0x4000c000)))
	uartFlags = (*volatile.Register32)(unsafe.Pointer(uintptr(0x4000c018)))
)

func (serial) Read() (byte, bool) {
	const receiveEmpty = 1 << 4
	const overrun = 1 << 11
	if uartFlags.Get()&receiveEmpty != 0 {
		return 0, false
	}
	data := uartData.Get()
	if data&overrun != 0 {
		return 0, true // A zero byte tells the shell that input was lost.
	}
	return byte(data), true
}

func (serial) Write(text []byte) {
	const transmitFull = 1 << 5
	for _, b := range text {
		for uartFlags.Get()&transmitFull != 0 {
		}
		uartData.Set(uint32(b))
	}
}

// network implements [application.Network] for a cluster that has no other members.
type network struct{}

func (network) Start(uint32)        {}
func (network) Receive() []byte     { return nil }
func (network) Send(uint32, []byte) {}

// relays implements [application.Relays]. The tick handler switches the relays off, so that they are released on time
// even if the main loop hangs.
type relays struct{}

func (relays) Drive(on uint16, until raft.Instant) {
	state := arm.DisableInterrupts()
	driven = on // On your board, set the relays' pins here.
	releaseAt = until
	arm.EnableInterrupts(state)
}

func (relays) Driven() uint16 { return driven }
