// Package smartfusion2 is a test bench: it drives QEMU's machine emcraft-sf2, and lacks
// the set-up of clocks, UART, MAC and PHY that a real SmartFusion2 needs. It uses the two timers of the microcontroller subsystem, a
// UART, the Ethernet MAC, the outputs and, on the first SPI controller, the board's Spansion NOR
// flash. Registers have the names of the subsystem's user guide (UG0331), commands of
// the flash those of its data sheet (S25FL128).
//
// Each peripheral exists once, so it is an empty type with its state in
// package variables. Interrupt handlers do as little as possible: they buffer
// the UART's input and call OnConsole and OnEthernet, which should wake a
// task.
//
// QEMU emulates all of this except the watchdog and the
// outputs, whose registers it ignores. It erases, programs and sends frames
// instantly, and runs the timers at 100 MHz regardless of the clock tree.
//
// The project's own: programs that use this package keep working, but build nothing new on it.
package smartfusion2
