package server

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// A clockStop is the latest sign that the monotonic clock has stood still. Read leases and staleness bounds are
// measured with that clock, so a stop would make an old lease or an old state look recent.
//
// The sign is a change in the lag, which is how far the wall clock has advanced without the monotonic clock. The lag
// changes when the computer resumes from suspend, and when a process is restored from a checkpoint. Setting the wall
// clock looks the same, which only makes reads need a quorum for a moment.
type clockStop struct {
	lag       time.Duration
	noticedAt raft.Instant // It is 0 if no stop was ever noticed.
}

// lagJitter is the largest change in the lag that does not count as a stop. It is longer than the time that passes
// between reading the two clocks, and shorter than any suspend.
const lagJitter = 50 * time.Millisecond

// lastClockStop checks the clock, and returns when it was last found to have stood still, or 0. The age of anything
// from before that instant can't be measured.
func (q *reads) lastClockStop() raft.Instant {
	stop := &q.clockStop
	if lag := q.config.host.clockLag(); (lag - stop.lag).Abs() > lagJitter {
		*stop = clockStop{lag, q.config.host.clock.Now()}
	}
	return stop.noticedAt
}
