package main

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/examples/internal/board"
)

func TestTheFanFollowsTheMajority(t *testing.T) {
	hot = [3]byte{}
	main()
	for i, step := range []struct {
		own  int32
		peer string // the command of another board
		fan  uint16
	}{{40_000, "", 0}, {40_000, "0101", 1}, {34_000, "", 1}, {20_000, "", 0}, {20_000, "0201", 1}, {40_000, "0901", 1}} {
		board.Temperature = step.own
		board.Type("propose " + step.peer)
		if board.Pass(2 * time.Second); board.Relays() != step.fan {
			t.Fatalf("after step %d the relays are %b", i, board.Relays())
		}
	}
}
