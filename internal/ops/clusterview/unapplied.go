package clusterview

import (
	"fmt"
	"math"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/wording"
)

// Unapplied returns how many entries servers have in their logs and have not applied, because they know of no leader.
// Those entries may hold acknowledged changes that no read shows.
func Unapplied(answers []*api.StatusResponse) uint64 {
	last, applied := uint64(0), uint64(0)
	for _, answer := range answers {
		if answer.GetLeader() != 0 {
			return 0
		}
		last, applied = max(last, answer.GetLast()), max(applied, answer.GetApplied())
	}
	return last - min(last, applied)
}

// UnappliedByAny is like [Unapplied], but counts from the member that has applied the least, since any member may have
// served a stale read.
func UnappliedByAny(answers []*api.StatusResponse) uint64 {
	last, applied := uint64(0), uint64(math.MaxUint64)
	for _, answer := range answers {
		switch {
		case answer.GetLeader() != 0:
			return 0
		case answer.GetCluster() != 0:
			last, applied = max(last, answer.GetLast()), min(applied, answer.GetApplied())
		}
	}
	return last - min(last, applied)
}

// UnappliedWarning returns the warning about unapplied entries.
func UnappliedWarning(entries uint64) string {
	return fmt.Sprintf("acknowledged changes are kept, but may not be shown: there is no leader, "+
		"and the last %s of the log %s not applied by every server",
		wording.Plural(entries, "entry"), wording.Agree(entries, "is", "are"))
}
