package server

import (
	"slices"
	"time"
)

// A fault that comes and goes leaves a server healthy at most moments, so its repetition is reported as a problem of
// its own.
const (
	// repetitionTimeouts is for how many election timeouts an occurrence counts as recent.
	repetitionTimeouts = 30
	// lostLeadersMin is how many recent losses of the leader make a problem.
	lostLeadersMin = 4
	// pausesMin is how many recent pauses of the process make a problem.
	pausesMin = 10
)

// repetitions holds the times of a fault's recent occurrences.
type repetitions []time.Time

// add records an occurrence, and returns the number of recent occurrences, including the new one.
func (r *repetitions) add(now time.Time, electionTimeout time.Duration) int {
	isOld := func(at time.Time) bool { return now.Sub(at) > repetitionTimeouts*electionTimeout }
	*r = append(slices.DeleteFunc(*r, isOld), now)
	return len(*r)
}
