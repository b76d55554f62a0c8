package server

import (
	"testing"

	"github.com/driftless-raft/driftless/server/internal/fixtures"
)

func TestTheFirstRecheckEndsASpaceProblemUnlessTheDiskStillLacksSpace(t *testing.T) {
	for _, lacksSpace := range []bool{false, true} {
		withSteppedServer(t, Config{}, func(s *steppedServer) {
			s.snapshot.recheckSpace() // Without a problem, this must not postpone the next check.
			s.snapshot.setNoSpace(fixtures.ErrInjected)
			s.snapshot.space.NoneForSnapshot = lacksSpace
			s.snapshot.recheckSpace()
			s.Equal("a problem", s.snapshot.isSpaceProblem, lacksSpace)
		})
	}
}
