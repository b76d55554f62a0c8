//go:build tinygo && pico

package pico

import "runtime/volatile"

// TinyGo 0.41.1 can't link its runtime for the RP2040 with -gc=none: runtime_rp2.go uses
// gcScanState and scanCurrentStack, which exist only with a collector that scans. So
// pico.json selects its smallest runtime for a Cortex-M, by the tag qemu, and this package
// starts the chip. That runtime has no clock, so package time does not work, and it prints
// to an address at which an RP2040 has its reset controller. This file makes print and
// println discard their output instead.
//
// The file and the tag can go once TinyGo's own target pico links with -gc=none.

//go:extern runtime.stdoutWrite
var printRegister *volatile.Register8

var discarded volatile.Register8

func init() { printRegister = &discarded }
