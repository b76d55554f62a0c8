// Package board is the hardware of the examples: a Raspberry Pi Pico, with Ethernet if
// built with the tag w5500, or on the host a cluster of one in virtual time, for their tests.
// A program of your own calls package embedded/drivers/pico, as pico.go does.
package board
