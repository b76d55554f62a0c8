//go:build tinygo && pico

package pico

// This import makes TinyGo compile ram.c. The blank line below keeps the sentence from
// being read as C.

import "C"

//export driftless_pico_load
func loadRAMCode()

// read returns the next byte that a line has received, or -1.
//
//export driftless_pico_read
func read(line uint32) int32

const packetEnded, lineEnded = 1, 2

//export driftless_pico_ended
func ended() uint32

// write queues a byte, or drops it if there is no room. It is sent after serve.
//
//export driftless_pico_write
func write(line uint32, b byte)

//export driftless_pico_room
func room(line uint32) uint32

//export driftless_pico_serve
func serve()

//export driftless_pico_command
func runCommand(command *byte, length, pollMicroseconds uint32)
