package server

import (
	"testing"

	"github.com/driftless-raft/driftless/internal/datadir/osfile"
	"github.com/driftless-raft/driftless/server/internal/fixtures"
	"github.com/driftless-raft/driftless/statemachine"
)

// A measuredMachine counts how often it is asked for its size.
type measuredMachine struct {
	statemachine.Machine
	asked int
}

func (m *measuredMachine) SnapshotBytes() int {
	m.asked++
	return m.Machine.SnapshotBytes()
}

func TestAStateIsMeasuredOnlyWhenSpaceIsShort(t *testing.T) {
	fixtures.RunInVirtualTime(t, func(t *testing.T) {
		s := storeWithDigests(t).startStepped()
		machine := &measuredMachine{Machine: s.hosted.Machine}
		s.hosted.Machine = machine
		_, log := s.log.Segments()
		s.updateDiskSpace(&osfile.Completion{Free: 1 << 40})
		s.Equal("questions with ample space", machine.asked, 0)
		s.updateDiskSpace(&osfile.Completion{Free: 4 * log})
		s.Equal("questions with little", machine.asked, 1)
	})
}
