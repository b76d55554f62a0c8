// Package board is the hardware of the examples: a Raspberry Pi Pico, or on the host a
// cluster of one in virtual time, for their tests. A program of your own calls package
// embedded/drivers/pico, as pico.go does.
package board
