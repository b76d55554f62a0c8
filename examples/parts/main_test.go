package main

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/examples/internal/board"
)

func TestEachPartIsCountedOnceAndAFullBoxLightsTheLED(t *testing.T) {
	clear(count[:])
	main()
	for want := uint32(1); want <= partsInBox; want++ {
		for _, board.Pressed = range []bool{true, false} {
			board.Pass(50 * time.Millisecond)
		}
		if got := numberIn(count[:]); got != want || board.LED != (want == partsInBox) {
			t.Errorf("got %d parts and the LED %v, want %d", got, board.LED, want)
		}
	}
}

// Readers copy this program, and give it a larger state.
func TestAPartIsCountedAlthoughTheStateIsTooLongForAResponse(t *testing.T) {
	defer func(state []byte) { machine.State = state }(machine.State)
	machine.State = make([]byte, 36)
	clear(count[:])
	main()
	for _, board.Pressed = range []bool{true, false} {
		board.Pass(50 * time.Millisecond)
	}
	if got := numberIn(count[:]); got != 1 || waiting != 0 {
		t.Errorf("got %d parts and %d that wait, want 1 and 0", got, waiting)
	}
}
