package refinement

import (
	"iter"

	"github.com/driftless-raft/driftless/raft"
)

// CheckAlteredJournals is CheckJournals, with one file for each server, and with the effects of each step changed.
func CheckAlteredJournals(files []string, spoil func(*raft.Effects)) Verdict {
	var streams []iter.Seq[*step]
	for _, name := range files {
		streams = append(streams, func(yield func(*step) bool) {
			stepsOf([]string{name}, new(error))(func(s *step) bool {
				spoil(s.out)
				return yield(s)
			})
		})
	}
	return checkSteps(streams)
}
