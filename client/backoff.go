package client

import (
	"math/rand/v2"
	"time"
)

// A backoff gives the pauses between attempts that keep failing. Each pause is a share of all earlier ones. So the first
// attempts follow each other quickly, and backing off prolongs an outage only by that share. The zero value has not
// paused yet.
type backoff struct{ paused time.Duration }

// A backoffRule says how pauses grow.
type backoffRule struct {
	least, most time.Duration
	share       time.Duration // the divisor of the earlier pauses
}

var (
	// requestBackoff grows slowly, because a caller waits for the end of an election.
	requestBackoff = backoffRule{least: retryPause, most: 500 * time.Millisecond, share: 4}
	// watchBackoff grows faster, because a whole fleet watches. A watch still resumes within seconds of any outage.
	watchBackoff = backoffRule{least: retryPause, most: 1500 * time.Millisecond, share: 2}
	// overloadBackoff doubles, because each repetition adds to the load of a leader that has refused for that reason.
	overloadBackoff = backoffRule{least: 2 * retryPause, most: time.Second, share: 1}
	// statusBackoff follows a status that names no leader. It is long, since all clients get such a status while the
	// servers need their CPUs for an election.
	statusBackoff = backoffRule{least: 750 * time.Millisecond, most: 3 * time.Second, share: 1}
	// unneededDialBackoff is for the address of a member that can't be reached, while the client does without it.
	unneededDialBackoff = backoffRule{least: retryPause, most: time.Minute, share: 1}
)

// next returns the next pause. Its jitter keeps clients that have failed together from returning together.
func (b *backoff) next(rule backoffRule) time.Duration {
	pause := max(rule.least, jittered(min(b.paused/rule.share, rule.most)))
	b.paused += pause
	return pause
}

// jittered shortens a duration by up to a third.
func jittered(duration time.Duration) time.Duration { return duration - rand.N(1+duration/3) }
