//go:build tinygo && cortexm

// Board runs a single-node cluster on a Cortex-M. Use it as the starting point for porting Driftless to your own
// board, and see docs/embed/porting.md for the next steps.
//
//	embedded/tinygo/build -o board.elf -board lm3s6965evb ./examples/board
//
// The example uses SysTick as its clock, which every Cortex-M has. Its serial line is UART 0 of an LM3S6965, so on
// another board, replace that part with TinyGo's machine.Serial.
package main

import (
	"device/arm"
	"runtime/volatile"
	"unsafe"

	"github.com/driftless-raft/driftless/embedded/application"
	_ "github.com/driftless-raft/driftless/embedded/tinygo/target" // not with a target of TinyGo's own
	"github.com/driftless-raft/driftless/raft"
)

const (
	processorHz    = 12_500_000
	ticksPerSecond = 1000
	millisecond    = 1_000_000
)

func main() {
	if err := arm.SetupSystemTimer(processorHz / ticksPerSecond); err != nil {
		return
	}
	application.RunBank(&application.Board{
		Processor: processor{}, Serial: serial{}, Network: network{}, Relays: relays{}, Log: application.RAMLog(),
	})
}

// State shared with the tick handler. Other code masks interrupts to access
// it.
var (
	now       raft.Instant
	driven    uint16
	releaseAt raft.Instant
)

//export SysTick_Handler
func tick() {
	now += millisecond
	if now >= releaseAt {
		driven = 0 // set the pins low here
	}
	if now%(10*millisecond) == 0 {
		application.WakeShell() // better: by an interrupt of the serial line
	}
}

// A processor sleeps until the next tick. One that is to run on a battery has a timer wake
// it at the instant instead.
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
func (processor) Refresh()          {} // the watchdog, if it was started

// A serial line: with package machine, Buffered, ReadByte and Write of machine.Serial.
// Its buffer drops bytes silently: when it is full, clear it and return a zero.
type serial struct{}

var (
	uartData  = (*volatile.Register32)(unsafe.Pointer(uintptr(0x4000c000)))
	uartFlags = (*volatile.Register32)(unsafe.Pointer(uintptr(0x4000c018)))
)

func (serial) Read() (byte, bool) {
	const receiveEmpty, overrun = 1 << 4, 1 << 11
	if uartFlags.Get()&receiveEmpty != 0 {
		return 0, false
	}
	data := uartData.Get()
	if data&overrun != 0 {
		return 0, true // tells the shell that bytes were lost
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

// A network without peers.
type network struct{}

func (network) Start(uint32)        {}
func (network) Receive() []byte     { return nil }
func (network) Send(uint32, []byte) {}

// relays are released by the tick handler.
type relays struct{}

func (relays) Drive(on uint16, until raft.Instant) {
	state := arm.DisableInterrupts()
	driven, releaseAt = on, until // set the pins high here
	arm.EnableInterrupts(state)
}

func (relays) Driven() uint16 { return driven }
