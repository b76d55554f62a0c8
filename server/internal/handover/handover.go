// Package handover decides to whom a leader hands over, and when.
//
// A leader refuses commands during each attempt, so a bad choice is an outage. [Facts.Choose] keeps these invariants:
//
//   - A voter is asked only if it responds, and has shown that it stores entries.
//   - A leader that leaves because of its own [peers.Condition] chooses a voter in a better condition, so the leadership
//     can't circle while the conditions stay as they are.
//   - The leader waits for a voter that is silent or behind for about as long as the next best voter would take, because
//     a short pause of a good voter costs less than a transfer to a slow voter.
//   - A voter can fail for a reason that nobody reports. Each attempt therefore counts against that voter, and doubles
//     the pause before it is asked again.
package handover

import (
	"cmp"
	"slices"
	"time"

	"github.com/driftless-raft/driftless/raft"
	"github.com/driftless-raft/driftless/server/internal/peers"
)

// A Reason says why a leader wants to leave.
type Reason uint8

// These are the reasons.
const (
	Requested   Reason = iota // An operator or the application has asked.
	CannotWrite               // Its log stays full.
	CannotServe               // It is closing, its state machine hangs, or its data is in doubt.
)

// LagMax is for how many election timeouts a leader waits until a voter has stored a committed entry. That is half of what
// the core allows for an attempt, because the voter must store its vote too.
const LagMax = 10

// Facts are all that the choice of a successor depends on.
type Facts struct {
	Reason Reason
	// Own is the leader's condition.
	Own peers.Condition
	// Voters are the voters that may take over. Among equals, the first is chosen.
	Voters []Voter
	// Goal is a recent commit index, which a voter must have stored. Last is the end of the leader's log.
	Goal, Last raft.Index
	// SinceAttempt is the time since the leader last asked any voter.
	SinceAttempt               time.Duration
	ElectionTimeout, Heartbeat time.Duration
}

// A Voter is what the leader knows about another voter.
type Voter struct {
	raft.Member
	Condition peers.Condition
	Match     raft.Index
	// Lag is how long the voter takes to store entries, and Silence is the time since its last message.
	Lag, Silence time.Duration
	// Attempts is how often the voter has been asked in vain.
	Attempts int
}

// An Obstacle says why a voter can't be asked now, in words that follow the voter's name. It is empty if there is none.
type Obstacle string

// These are the obstacles.
const (
	Silent   Obstacle = "does not respond"
	Full     Obstacle = "has a full log or disk"
	Unusable Obstacle = "has a state machine that hangs, or data that is in doubt"
	Behind   Obstacle = "has not stored the latest entries"
	Pausing  Obstacle = "has to wait for the end of an earlier attempt"
)

// Choose returns the best voter, and what keeps the leader from asking that voter now. There must be at least one voter.
func (f *Facts) Choose() (Voter, Obstacle) {
	best := slices.MinFunc(f.Voters, func(v, w Voter) int {
		return cmp.Or(cmp.Compare(f.class(&v), f.class(&w)), cmp.Compare(f.delay(&v), f.delay(&w)), cmp.Compare(w.Match, v.Match))
	})
	return best, f.obstacle(&best)
}

// HasHope reports whether waiting can help, because the leader hears some voter that is in a good enough condition.
func (f *Facts) HasHope() bool {
	return slices.ContainsFunc(f.Voters, func(v Voter) bool { return v.Silence < 2*f.ElectionTimeout && f.accepts(&v) })
}

// accepts reports whether a voter's condition is good enough. A full voter still serves reads, so it is better than a leader
// that can't serve.
func (f *Facts) accepts(v *Voter) bool {
	if f.Reason == CannotServe || f.Reason == Requested && f.Own != peers.Fit {
		return v.Condition <= peers.Full
	}
	return v.Condition == peers.Fit
}

func (f *Facts) obstacle(v *Voter) Obstacle {
	switch {
	case v.Silence >= f.ElectionTimeout:
		return Silent
	case !f.accepts(v) && v.Condition == peers.Full:
		return Full
	case !f.accepts(v):
		return Unusable
	// The lag is measured only while there are writes, so it may be out of date for a voter that has the whole log.
	case v.Match < f.Goal || v.Match < f.Last && v.Lag > LagMax*f.ElectionTimeout:
		return Behind
	case f.SinceAttempt < f.pause(v):
		return Pausing
	}
	return ""
}

// pause is the time that must pass between any attempt and the next attempt with the given voter. Only a leader that still
// serves writes has much to lose by asking often, and an attempt holds up those writes for about three times the voter's lag.
func (f *Facts) pause(v *Voter) time.Duration {
	if f.Reason == Requested && v.Attempts > 0 {
		return (2*f.AttemptTakes() + 3*v.Lag) << min(v.Attempts-1, 11)
	}
	return f.AttemptTakes() << min(v.Attempts, 3)
}

// AttemptTakes is the time after which the core has certainly abandoned a transfer to a voter that does not lag.
func (f *Facts) AttemptTakes() time.Duration { return f.ElectionTimeout + f.Heartbeat }

// class orders the voters by their conditions, and puts those last for which the leader does not wait.
func (f *Facts) class(v *Voter) int {
	obstacle := f.obstacle(v)
	if !f.accepts(v) || (obstacle == Silent || obstacle == Behind) && max(v.Lag, v.Silence) >= LagMax*f.ElectionTimeout {
		return int(peers.Unusable)
	}
	return int(v.Condition)
}

// delay estimates how long a voter keeps the leader waiting. It assumes that a silence will last as long again.
func (f *Facts) delay(v *Voter) time.Duration {
	delay := v.Lag
	if v.Silence >= f.ElectionTimeout {
		delay = max(delay, v.Silence)
	}
	return delay + time.Duration(v.Attempts)*f.AttemptTakes()
}
