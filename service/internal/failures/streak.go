package failures

import "time"

const (
	// A streak counts once it has lasted for streakMin, with failures in so many different seconds. A burst of failures
	// in one moment, as at a transfer of the leadership, is no streak.
	streakMin  = 10 * time.Second
	secondsMin = 4
	// pauseMax is the longest time without a failure within a streak.
	pauseMax = 30 * time.Second
	// quietMin is the shortest time without a failure after which a streak is no longer shown.
	quietMin = 5 * time.Second
)

// A streak holds the recent failures of one duty. Successes do not end it, because a duty that fails for every second
// request, or only for writes, is failing too.
type streak struct {
	first, last time.Time
	seconds     int
	pause       time.Duration // is the longest recent time between two failures.
}

// A failure holds the facts about one failure of a duty.
type failure struct {
	at   time.Time
	took time.Duration
	// leaderSince is when the server has last learned of a leader, or lost one. Requests fail during any election, so
	// each such change begins a new streak, and planned restarts do not add up.
	leaderSince     time.Time
	electionTimeout time.Duration
}

// add takes in a failure. If the duty keeps failing, it returns for how long that holds without another failure.
func (s *streak) add(f failure) (holdsFor time.Duration) {
	switch pause := f.at.Sub(s.last); {
	case s.seconds == 0 || pause-f.took > pauseMax || s.first.Before(f.leaderSince):
		*s = streak{first: f.at, last: f.at, seconds: 1}
	case pause >= time.Second:
		s.last, s.seconds, s.pause = f.at, s.seconds+1, max(pause, s.pause/2)
	}
	if s.seconds < secondsMin || f.at.Sub(s.first) < max(streakMin, 4*f.electionTimeout) {
		return 0
	}
	return max(quietMin, 2*s.pause)
}
