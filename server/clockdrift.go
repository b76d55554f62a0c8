package server

import (
	"time"

	"github.com/driftless-raft/driftless/raft"
)

// A clockDrift measures how much faster a follower's clock runs than its leader's. Each heartbeat tells the leader's
// time, but arrives after a varying delay. The fastest heartbeat of a minute has taken about as long as the fastest one
// of the next minute, so these two are compared.
type clockDrift struct {
	leader raft.Member
	term   raft.Term
	begun  time.Time // when the present minute began

	fastest, previous driftSample // of the present minute, and of the previous one
	ratio             float64
	known             bool
}

// A driftSample is how far the follower's clock was ahead of the leader's, and when.
type driftSample struct {
	ahead time.Duration
	at    time.Time
}

const driftWindow = time.Minute

// addHeartbeat takes in a heartbeat.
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
