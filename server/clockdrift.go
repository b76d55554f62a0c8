package server

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// A clockDrift measures how much faster a follower's clock runs than its leader's clock. The result is only reported,
// as [Metrics.ClockDrift], so that an operator can check the assumption behind read leases.
//
// Each heartbeat carries the leader's time, so the follower can compute how far its own clock is ahead. That difference
// includes the heartbeat's delay in the network, which varies by much more than the clocks drift. But the fastest
// heartbeat of one minute takes about as long as the fastest heartbeat of the next minute. So the follower keeps the
// smallest difference of each minute, in which the delays cancel out:
//
//	ratio = (smallest difference of a minute - that of the minute before) / time between those two heartbeats
//
// Only samples of one leader in one term are compared, because the clocks of different processes are unrelated.
type clockDrift struct {
	leader raft.Member
	term   raft.Term
	begun  time.Time // The current minute began at this time.

	// fastest is the best sample of the current minute so far, and previous is the best sample of the minute before.
	fastest, previous driftSample
	ratio             float64
	known             bool // The ratio is valid, which takes two full minutes.
}

// A driftSample is how far the follower's clock was ahead of the time in a heartbeat, and when the heartbeat arrived.
type driftSample struct {
	ahead time.Duration
	at    time.Time
}

const driftWindow = time.Minute

// addHeartbeat takes a sample from a heartbeat, which has arrived at the instant local of this server's core clock. It
// updates the ratio when a minute has ended.
func (d *clockDrift) addHeartbeat(m *raft.Message, now time.Time, local raft.Instant) {
	if d.leader != m.From || d.term != m.Term {
		*d = clockDrift{leader: m.From, term: m.Term, begun: now}
	}
	if now.Sub(d.begun) >= driftWindow {
		if !d.previous.at.IsZero() && d.fastest.at.After(d.previous.at) {
			d.ratio = float64(d.fastest.ahead-d.previous.ahead) / float64(d.fastest.at.Sub(d.previous.at))
			d.known = true
		}
		d.previous, d.fastest, d.begun = d.fastest, driftSample{}, now
	}
	if ahead := time.Duration(local - m.Stamp); d.fastest.at.IsZero() || ahead < d.fastest.ahead {
		d.fastest = driftSample{ahead, now}
	}
}
