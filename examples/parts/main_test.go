package main

import (
	"strings"
	"testing"
	"time"
)

// start runs the program from its initial state.
func start() {
	clear(count[:])
	localStation = station{}
	main()
}

// dropPart presses and releases the button.
func dropPart() {
	board.buttonDown = true
	board.advance(50 * time.Millisecond)
	board.buttonDown = false
	board.advance(50 * time.Millisecond)
}

func TestEachPartIsCountedOnceAndAFullBoxLightsTheLED(t *testing.T) {
	start()
	for want := uint32(1); want <= partsInBox; want++ {
		dropPart()
		if got := decodeCount(count[:]); got != want || board.led != (want == partsInBox) {
			t.Errorf("got %d parts and the LED %v, want %d", got, board.led, want)
		}
	}
}

func TestTheShellPrintsTheCount(t *testing.T) {
	start()
	for _, want := range []string{"0", "10"} {
		board.output = nil
		board.typeLine("#1 count")
		board.advance(time.Second)
		if got := string(board.output); !strings.Contains(got, "#1 done "+want+"\n") {
			t.Errorf("got %q, want the count %s", got, want)
		}
		for range 10 {
			dropPart()
		}
	}
}

// A program that is based on this example may have a larger state, and must keep counting.
func TestAPartIsCountedAlthoughTheStateIsTooLongForAResponse(t *testing.T) {
	defer func(state []byte) { machine.State = state }(machine.State)
	machine.State = make([]byte, 36)
	start()
	dropPart()
	if got := decodeCount(count[:]); got != 1 || localStation.pending != 0 {
		t.Errorf("got %d counted and %d pending parts, want 1 and 0", got, localStation.pending)
	}
}
