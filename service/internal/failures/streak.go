package failures

import "time"

const (
	// A streak counts once it has lasted for shortestStreak, with failures in so many different seconds. A burst of failures
	// in one moment, as at a transfer of the leadership, is no streak.
	shortestStreak = 10 * time.Second
	secondsMin     = 4
	// pauseMax is the longest time without a failure within a streak.
	pauseMax = 30 * time.Second
	// shortestQuiet is the shortest time without a failure after which a streak is no longer shown.
	shortestQuiet = 5 * time.Second
)

// A streak holds the recent failures of one duty. Successes do not end it, because a duty that fails for every second
// request, or only for writes, is failing too.
type streak struct {
	first, last time.Time
	seconds     int
	pause       time.Duration // is the longest recent time between two failures.
	// lost is for how long requests have failed or waited in vain, also under earlier leaders.
	lost time.Duration
}

// A failure holds the facts about one failure of a duty.
type failure struct {
	at   time.Time
	took time.Duration
	// leaderSince is when the server has last learned of a leader, or lost one. Requests fail during any election, so
	// each such change begins the count anew.
	leaderSince     time.Time
	electionTimeout time.Duration
}

// add takes in a failure. If the duty keeps failing, it returns for how long that holds without another failure.
func (s *streak) add(f failure) (holdsFor time.Duration) {
	pause := f.at.Sub(s.last)
	if s.seconds == 0 || pause-f.took > pauseMax {
		*s, pause = streak{first: f.at}, max(f.took, time.Second)
	} else if s.first.Before(f.leaderSince) {
		s.first, s.seconds = f.at, 0
	}
	if s.seconds == 0 || pause >= time.Second {
		s.last, s.seconds, s.pause = f.at, s.seconds+1, max(pause, s.pause/2)
		s.lost += min(pause, max(f.took, time.Second))
	}
	lasts := max(shortestStreak, 4*f.electionTimeout)
	failsUnderOneLeader := s.seconds >= secondsMin && f.at.Sub(s.first) >= lasts
	// Leaders that come and go must not hide the failures. A rolling restart costs far less time.
	if failsUnderOneLeader || s.lost >= 2*lasts && s.lost > 2*f.took {
		return min(max(shortestQuiet, 2*s.pause), 2*pauseMax)
	}
	return 0
}
