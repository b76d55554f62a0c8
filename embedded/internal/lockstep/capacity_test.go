//go:build unix && !driftless_board

package lockstep_test

import (
	"os/exec"
	"testing"

	"github.com/driftless-raft/driftless/embedded/emulator/emulatortest"
	"github.com/driftless-raft/driftless/internal/harness/slow"
)

// A node has other capacities on a board than on a server, and the host replays the
// boards' journals: so the tests of boards are built like these.
func TestBoards(t *testing.T) {
	slow.Test(t)
	if testing.Short() {
		t.Skip("it is about programs on boards, of which the race detector knows nothing")
	}
	emulatortest.WatchSources(t, "embedded/internal/lockstep")
	emulatortest.WatchSources(t, "embedded/internal/lockstep/board")
	output, err := exec.Command("go", "test", "-v", "-tags=driftless_board", ".").CombinedOutput()
	t.Logf("%s", output)
	if err != nil {
		t.Errorf("go test -tags=driftless_board: %v", err)
	}
}
