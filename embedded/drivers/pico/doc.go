// Package pico runs a member of a cluster on a Raspberry Pi Pico: an RP2040 with a
// W25Q16JV flash. docs/embed/boards.md has the wiring.
//
//	func main() { application.RunBank(pico.Board()) }
//
// Three Picos talk over their UARTs. With the build tag w5500, up to seven talk over Ethernet
// instead, through the chip W5500 as it is wired on a W5500-EVB-Pico.
//
// It has run in an emulator, and not on hardware. Registers and commands have the names
// of the data sheets.
//
// The package does not use TinyGo's package machine, whose runtime for the RP2040 does
// not link without a garbage collector, and whose flash driver loses what the UARTs
// receive during an erase. Build with embedded/tinygo/target/pico.json. The package takes
// PIO0, alarm 0, the watchdog and the pins that the manual lists. It also takes both UARTs,
// or with Ethernet SPI0 and the interrupt of the pins.
//
// Stable: programs that use this package keep working in every later release.
package pico
