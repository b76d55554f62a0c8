package server

import (
	"slices"
	"time"
)

// A fault that comes and goes leaves a server healthy at most instants. So its repetition is a problem of its own.
const (
	// repetitionTimeouts is for how many election timeouts an occurrence counts.
	repetitionTimeouts = 30
	lostLeadersMin     = 4
	pausesMin          = 10
)

// repetitions holds the times of a fault's recent occurrences.
type repetitions []time.Time

// add takes in an occurrence, and returns how many are recent.
func (r *repetitions) add(now time.Time, electionTimeout time.Duration) int {
	isOld := func(at time.Time) bool { return now.Sub(at) > repetitionTimeouts*electionTimeout }
	*r = append(slices.DeleteFunc(*r, isOld), now)
	return len(*r)
}
