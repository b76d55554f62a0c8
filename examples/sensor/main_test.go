package main

import (
	"testing"
	"time"
)

func TestTheFanFollowsTheMajority(t *testing.T) {
	hot = [3]byte{}
	main()
	for _, step := range []struct {
		name         string
		millicelsius int32
		peerCommand  string // a command from another board, in hexadecimal
		wantRelays   uint16
	}{
		{"only this board is hot", 40_000, "", 0},
		{"a second board is hot", 40_000, "0101", fanRelay},
		{"this board is between the thresholds", 34_000, "", fanRelay},
		{"this board is cool", 20_000, "", 0},
		{"the third board is hot", 20_000, "0201", fanRelay},
		{"a report of an unknown board", 40_000, "0901", fanRelay},
	} {
		board.millicelsius = step.millicelsius
		board.typeLine("propose " + step.peerCommand)
		board.advance(2 * time.Second)
		if board.Driven() != step.wantRelays {
			t.Fatalf("%s: the relays are %b, want %b", step.name, board.Driven(), step.wantRelays)
		}
	}
}
