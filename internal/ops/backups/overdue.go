package backups

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/driftless-raft/driftless/api"
	"github.com/driftless-raft/driftless/internal/environment"
	"github.com/driftless-raft/driftless/internal/problems"
)

const (
	// The grace period is one backup interval, within these limits. It is the time that the server in charge gets to
	// show progress on a late backup, as after an election or a restart, or in a new cluster.
	minGracePeriod = 10 * time.Second
	maxGracePeriod = 10 * time.Minute
	// After futileAttempts failed attempts in a row, the bytes of further attempts no longer count as progress.
	futileAttempts = 2
)

// activity holds the counters through which backup attempts report their progress to watchOverdue.
type activity struct {
	bytes          atomic.Uint64 // bytes counts the bytes that were stored or read back.
	failedAttempts atomic.Uint64 // failedAttempts counts the failures since the last good backup.
}

// Write implements [io.Writer] by counting.
func (a *activity) Write(moved []byte) (int, error) {
	if a != nil {
		a.bytes.Add(uint64(len(moved)))
	}
	return len(moved), nil
}

// watchOverdue lists a problem while the last good backup is two intervals old, and no new one is on its way. It has
// its own goroutine and never touches the destination, because a call to a hung share neither returns nor fails.
//
// Only the server in charge reports, since the others may have destinations of their own, which rightly stay empty.
func (s *Schedule) watchOverdue(ctx context.Context) {
	defer s.problems.Clear(problems.OverdueBackup, s.subject)
	grace, activity := min(max(s.config.Every, minGracePeriod), maxGracePeriod), s.config.activity
	// stalled is how long this server has been in charge of a late backup without progress.
	var stalled time.Duration
	var bytesBefore uint64
	for pause := grace / 10; environment.Sleep(ctx, pause); {
		last, bytes := s.lastSuccess.Load(), activity.bytes.Load()
		isRecent := last > 0 && s.now().Sub(time.Unix(last, 0))/2 < s.config.Every
		switch {
		case isRecent, bytes != bytesBefore && activity.failedAttempts.Load() < futileAttempts:
			stalled = 0
		case s.isResponsible(ctx):
			stalled += pause
		// This server is not in charge. Some of the stalled time still counts, or frequent elections would hide a hung
		// share.
		default:
			stalled = min(stalled, grace/2)
		}
		bytesBefore, pause = bytes, grace/10
		if stalled < grace {
			s.problems.Clear(problems.OverdueBackup, s.subject)
			continue
		}
		s.problems.Set(problems.OverdueBackup, s.subject, s.config.To.String(), describeLast(last))
		pause = statusInterval // Check more often, so that the warning ends soon after the problem is fixed.
	}
}

// isResponsible is [Schedule.role] for the watchdog, which must not touch the state of the schedule's own goroutine.
func (s *Schedule) isResponsible(ctx context.Context) bool {
	status, _ := s.config.Source.Status(ctx, &api.StatusRequest{})
	return status.GetCluster() != 0 && !status.GetRestoring() && s.config.isInCharge(ctx, status)
}

func describeLast(lastSuccess int64) string {
	if lastSuccess <= 0 {
		return "no good backup is known at that destination"
	}
	return "the last good backup is from " + time.Unix(lastSuccess, 0).UTC().Format(time.RFC3339)
}
