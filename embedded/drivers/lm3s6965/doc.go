// Package lm3s6965 is a test bench: it drives QEMU's machine lm3s6965evb, and does not
// wait for the crystal as a real LM3S6965 must. It uses the clock, SysTick and a timer, the watchdog, the first UART, the
// Ethernet controller, and port D for relays. Registers have the names of the data sheet.
// The microcontroller has no flash that a program can write while it runs from it without
// stopping, so the log is in RAM.
//
// Each peripheral exists once, so it is an empty type with its state in
// package variables. Interrupt handlers do as little as possible: they call
// OnConsole and OnEthernet, which should wake a task.
//
// QEMU emulates all of this. It delivers frames for
// every address; package frame filters them.
//
// The project's own: programs that use this package keep working, but build nothing new on it.
package lm3s6965
