// Package pico runs a member of a cluster on a Raspberry Pi Pico: an RP2040 with a
// W25Q16JV flash. docs/embed/boards.md has the wiring.
//
//	func main() { application.RunBank(pico.Board()) }
//
// It has run in an emulator, and not on hardware. Registers and commands have the names
// of the two data sheets.
//
// The package does not use TinyGo's package machine, whose runtime for the RP2040 does
// not link without a garbage collector, and whose flash driver loses what the UARTs
// receive during an erase. Build with embedded/tinygo/target/pico.json. The package takes
// both UARTs, PIO0, alarm 0, the watchdog and the pins that the manual lists.
//
// Stable: programs that use this package keep working in every later release.
package pico
