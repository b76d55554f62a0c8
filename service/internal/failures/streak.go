package failures

import "time"

const (
	// A streak counts once it has lasted for shortestStreak, with failures in secondsMin different seconds. So a burst
	// of failures in one moment, as during a leadership transfer, is not a streak.
	shortestStreak = 10 * time.Second
	secondsMin     = 4
	// pauseMax is the longest time without a failure within a streak.
	pauseMax = 30 * time.Second
	// shortestQuiet is the shortest time for which a streak is still reported after its last failure.
	shortestQuiet = 5 * time.Second
)

// A streak decides whether a duty of the server, such as serving requests or accepting certificates, keeps failing.
//
// Some failures are normal, for example during an election, and must not raise an alert. Lasting failures must raise an
// alert even if requests are rare. So a streak measures time rather than the number of failures. It counts at most one
// failure a second, and starts afresh after a gap of more than [pauseMax]. The duty keeps failing in either of two
// cases:
//
//   - Under one leader, failures have gone on for [shortestStreak] or four election timeouts, whichever is longer, and
//     have occurred in [secondsMin] different seconds.
//   - Under any number of leaders, the time lost to failures adds up to twice that duration. A single slow request is
//     not enough.
//
// Successes do not end a streak, because a duty that fails for every second request, or only for writes, is failing
// too. A streak is not safe for concurrent use.
type streak struct {
	// first is the time of the first failure under the current leader, and last that of the last counted failure.
	first, last time.Time
	// seconds is the number of failures counted since first.
	seconds int
	// pause is the longest recent gap between two failures. It decays by half with each counted failure.
	pause time.Duration
	// lost is the total time for which requests have failed or waited in vain, also under earlier leaders.
	lost time.Duration
}

// A failure holds the facts about one failure of a duty.
type failure struct {
	at   time.Time
	took time.Duration
	// leaderSince is when the server last learned of a leader, or lost its leader. Requests fail during any election,
	// so each such change restarts the count.
	leaderSince     time.Time
	electionTimeout time.Duration
}

// add records a failure. It returns 0 unless the duty keeps failing. In that case it returns how long the problem
// should be reported if no further failure follows. That time grows with the gaps between failures, so that the problem
// does not flicker when requests are rare.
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
	// Frequent leader changes must not hide the failures. A rolling restart loses far less time than this limit.
	if failsUnderOneLeader || s.lost >= 2*lasts && s.lost > 2*f.took {
		return min(max(shortestQuiet, 2*s.pause), 2*pauseMax)
	}
	return 0
}
