//go:build !driftless_board

package application_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/driftless-raft/driftless/internal/harness/slow"
)

// Only a build with the capacities of boards reads their flash.
func TestWhatBoardsHaveStoredIsReadWithTheirCapacities(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("builds the package anew: go test without -short")
	}
	output, err := exec.CommandContext(t.Context(), "go", "test", "-v", "-tags=driftless_board", "-run=EarlierRelease", ".").CombinedOutput()
	if err != nil || !strings.Contains(string(output), "--- PASS") {
		t.Errorf("go test -tags=driftless_board: %v\n%s", err, output)
	}
}
