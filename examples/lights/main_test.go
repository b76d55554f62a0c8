package main

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/examples/internal/board"
)

func TestEachPressSwitchesTheLightsOnce(t *testing.T) {
	presses[0] = 0
	main()
	for i, step := range []struct {
		pressed bool
		peer    string // the command of another board
		on      bool
	}{{true, "", true}, {true, "", true}, {false, "02", false}, {false, "02", false}, {false, "01", false}, {true, "", true}, {false, "", true}} {
		board.Pressed = step.pressed
		board.Type("propose " + step.peer)
		if board.Pass(time.Second); board.LED != step.on {
			t.Fatalf("after step %d the LED is %v", i, board.LED)
		}
	}
}
