package main

import (
	"testing"
	"time"
)

func TestEachPressSwitchesTheLightsOnce(t *testing.T) {
	presses[0] = 0
	main()
	for _, step := range []struct {
		name        string
		buttonDown  bool
		peerCommand string // a command from another board, in hexadecimal
		wantLED     bool
	}{
		{"a press", true, "", true},
		{"the button stays down", true, "", true},
		{"a press on another board", false, "02", false},
		{"a duplicate of that command", false, "02", false},
		{"a delayed duplicate of the first command", false, "01", false},
		{"another press", true, "", true},
		{"the button is released", false, "", true},
	} {
		board.buttonDown = step.buttonDown
		board.typeLine("propose " + step.peerCommand)
		board.advance(time.Second)
		if board.led != step.wantLED {
			t.Fatalf("%s: the LED is %v, want %v", step.name, board.led, step.wantLED)
		}
	}
}
