package main

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/examples/internal/board"
)

func TestEachPartAndEachFullBoxIsCountedOnce(t *testing.T) {
	clear(counts[:])
	main()
	for range 2 * (3*partsInBox + 1) {
		board.Pressed = !board.Pressed
		board.Pass(50 * time.Millisecond)
	}
	if want := [...]byte{3*partsInBox + 1, 0, 0, 0, 3}; counts != want || board.LED {
		t.Errorf("got %v and the LED %v, want %v and false", counts, board.LED, want)
	}
}
