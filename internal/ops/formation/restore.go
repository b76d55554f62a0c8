package formation

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/driftless-raft/driftless/internal/backupfile"
	"github.com/driftless-raft/driftless/internal/firststate"
)

// Restore is [CreateOnce] for a cluster that begins with a backup, so the same backup continues an interrupted run. Each
// server must have staged the backup before it is bootstrapped.
type Restore struct {
	Backup *backupfile.Summary
	Fresh  uint64    // Fresh is the cluster ID to use if all servers are empty.
	Now    time.Time // Now is the time by the caller's clock.
}

func (r Restore) next(seen Observations) Step {
	seen.Servers = slices.Clone(seen.Servers)
	for i := range seen.Servers {
		status := proto.CloneOf(seen.Servers[i].Status)
		if status.GetTerm() == 1 { // Term 1 comes from the backup, and is not a sign of an election.
			status.Term = 0
		}
		if seen.Servers[i].state().KnowsFounders { // The backup replaces the state of every server.
			status.FirstState = new(firststate.Report).Encode()
		}
		seen.Servers[i].Status = status
	}
	step := CreateOnce{Name: "restore " + r.Backup.ID(), Fresh: r.Fresh}.next(seen)
	first := uint64(r.Backup.FirstIndex(r.medianTime(seen)))
	if begun := seen.first(func(s Observed) bool { return s.Status.GetLast() != 0 }); begun != nil {
		// That server holds only the backup: after an election, the others would join instead.
		first = begun.Status.GetLast()
	}
	for _, request := range step.Requests {
		if request.Bootstrap != nil {
			request.Bootstrap.Staged, request.Bootstrap.FirstIndex = r.Backup.ID(), first
		}
	}
	return step
}

// medianTime returns the median of the caller's and the servers' clocks, so that one wrong clock can't decide where
// revisions continue.
func (r Restore) medianTime(seen Observations) time.Time {
	times := []int64{r.Now.UnixMicro()}
	for _, one := range seen.Servers {
		times = append(times, one.Status.GetTimeUs())
	}
	slices.Sort(times)
	return time.UnixMicro(times[len(times)/2])
}
