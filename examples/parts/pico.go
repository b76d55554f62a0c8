//go:build tinygo && pico

package main

import (
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/embedded/drivers/pico"
)

// run runs the program on a Raspberry Pi Pico, and never returns. With the build tag w5500, the boards use Ethernet.
func run(p *application.Program) { application.RunProgram(pico.Board(), p) }

func setLED(on bool) { pico.SetLED(on) }

func buttonIsDown() bool { return pico.Button() }
