//go:build tinygo

// Firmware is a Driftless server for microcontroller boards. These commands build it for the two test boards, which
// run only in QEMU:
//
//	embedded/tinygo/build -o firmware.elf -board emcraft-sf2 ./embedded/firmware
//	embedded/tinygo/build -o firmware.elf -board lm3s6965evb ./embedded/firmware
//
// Each source file only connects package application to the drivers of one board. See embedded/PORTING.md for how
// to support a new board.
package main
