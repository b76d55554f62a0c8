package server

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// A clockStop is the last sign that the clock has stood still: the time of day has advanced without it. That is so after a
// suspend, and when a process is restored from a checkpoint. A time that was set looks the same.
type clockStop struct {
	lag       time.Duration
	noticedAt raft.Instant // 0: never
}

// lagJitter is more than passes between reading one clock and the other, and less than a suspend takes.
const lagJitter = 50 * time.Millisecond

// lastClockStop returns when the clock was last found to have stood still, or 0. Ages that begin earlier can't be measured.
func (q *reads) lastClockStop() raft.Instant {
	stop := &q.clockStop
	if lag := q.config.host.clockLag(); (lag - stop.lag).Abs() > lagJitter {
		*stop = clockStop{lag, q.config.host.clock.Now()}
	}
	return stop.noticedAt
}
