package main

import (
	"errors"
	"math"
	"time"
)

// Jobs is the replicated state. It never reads a clock, because all replicas must compute the same state. Instead, the
// leader puts its time into the commands.
type Jobs struct {
	ByName map[string]Job
}

// A Job runs at an interval.
type Job struct {
	EverySeconds int64
	Next         int64 // when the next run is due, in seconds since 1970
	Runs         int   // the number of runs so far, counted just before each run starts
	Paused       bool  `json:",omitzero"` // added in version 2 of this state machine
}

// A Command adds, pauses or starts a job.
type Command struct {
	Name string
	// EverySeconds, if positive, adds the job or changes its interval.
	EverySeconds int64 `json:",omitzero"`
	// StartAt is the leader's time, in seconds since 1970. The leader sends it to record a run of a job that is due.
	StartAt int64 `json:",omitzero"`
	// Pause pauses or resumes the job. It was added in version 2 of this state machine.
	Pause *bool `json:",omitzero" since:"2"`
}

func newJobs() *Jobs { return &Jobs{ByName: map[string]Job{}} }

// Apply implements [typed.State].
func (j *Jobs) Apply(c Command) (Job, error) {
	job, known := j.ByName[c.Name]
	switch {
	case c.EverySeconds > 0:
		job.EverySeconds = c.EverySeconds
	case !known:
		return job, errors.New("there is no such job")
	case c.Pause != nil:
		job.Paused = *c.Pause
	case job.Paused || c.StartAt < job.Next:
		return job, errors.New("the job is not due")
	default:
		// The sum is capped, because an overflow would put the next run in the past and make the job always due.
		job.Next = min(c.StartAt, math.MaxInt64-job.EverySeconds) + job.EverySeconds
		job.Runs++
	}
	j.ByName[c.Name] = job
	return job, nil
}

// Query implements [typed.State].
func (j *Jobs) Query(name string) (Job, error) { return j.ByName[name], nil }

// Version implements [typed.Versioned].
func (*Jobs) Version() uint32 { return 2 }

// Needs implements [typed.Versioned].
func (*Jobs) Needs(c Command) uint32 {
	if c.Pause != nil {
		return 2
	}
	return 1
}

// next returns the name and the due time of the earliest job that is not paused. If no such job is due before limit,
// next returns an empty name, and limit in whole seconds.
func (j *Jobs) next(limit time.Time) (name string, due time.Time) {
	earliest := limit.Unix() // Compare seconds, because a time.Time can't hold the largest values of Job.Next.
	for candidate, job := range j.ByName {
		if !job.Paused && job.Next < earliest {
			name = candidate
			earliest = job.Next
		}
	}
	return name, time.Unix(earliest, 0)
}
