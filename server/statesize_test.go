package server

import (
	"testing"
	"time"

	"github.com/driftless-raft/driftless/statemachine"
	"github.com/driftless-raft/driftless/storage/wal/osfile"
)

// A slowlyMeasuredMachine takes a second to tell its size.
type slowlyMeasuredMachine struct{ statemachine.Machine }

func (slowlyMeasuredMachine) SnapshotBytes() int {
	time.Sleep(time.Second)
	return 1 << 30
}

func TestAStateThatIsSlowToMeasureIsMeasuredAgainOnlyWhenSpaceIsShort(t *testing.T) {
	runInVirtualTime(t, func(t *testing.T) {
		s := storeWithDigests(t).startStepped()
		s.state.program = slowlyMeasuredMachine{s.state.program}
		for i, step := range []struct {
			free  uint64
			takes time.Duration
		}{{1 << 40, time.Second}, {1 << 40, 0}, {3 << 30, time.Second}} {
			begun := time.Now()
			if s.updateDiskSpace(&osfile.Completion{Free: step.free}); time.Since(begun) != step.takes {
				t.Errorf("segment %d delays the main loop by %v", i, time.Since(begun))
			}
		}
	})
}
