//go:build tinygo && pico

package board

import (
	"github.com/driftless-raft/driftless/embedded/application"
	"github.com/driftless-raft/driftless/embedded/drivers/pico"
)

// Run runs a program for ever.
func Run(p *application.Program) { application.RunProgram(pico.Board(), p) }

// SetLED switches the LED.
func SetLED(on bool) { pico.SetLED(on) }

// Button reports whether the button is down.
func Button() bool { return pico.Button() }

// Millicelsius returns the temperature.
func Millicelsius() int32 { return pico.Millicelsius() }
