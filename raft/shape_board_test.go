//go:build driftless_board

package raft_test

import (
	"testing"
	"unsafe"

	"github.com/driftless-raft/driftless/raft"
)

func TestABoardsNodeEffectsAndInputFitTheFirmwaresBudget(t *testing.T) {
	const budget = 4352 // as core_ram_bytes in embedded/firmware/budget.json
	node, effects, input := unsafe.Sizeof(raft.Node{}), unsafe.Sizeof(raft.Effects{}), unsafe.Sizeof(raft.Input{})
	t.Logf("node %d, effects %d, input %d: %d bytes", node, effects, input, node+effects+input)
	if node+effects+input > budget {
		t.Errorf("node %d, effects %d and input %d are %d bytes, more than %d",
			node, effects, input, node+effects+input, budget)
	}
}
