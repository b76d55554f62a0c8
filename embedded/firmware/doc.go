//go:build tinygo

// Firmware is a Driftless server for boards. Each file only connects package
// application to one board's drivers. docs/embed/porting.md explains how to add a board.
// The boards below are test benches, which run only in QEMU.
//
//	embedded/tinygo/build -o firmware.elf -board emcraft-sf2 ./embedded/firmware
//	embedded/tinygo/build -o firmware.elf -board lm3s6965evb ./embedded/firmware
package main
