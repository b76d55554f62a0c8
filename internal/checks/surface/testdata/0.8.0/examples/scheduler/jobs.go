package main

import (
	"errors"
	"time"
)

// Jobs is the replicated state. It never reads a clock: the time arrives in commands.
type Jobs struct {
	ByName map[string]Job
}

// A Job runs at an interval.
type Job struct {
	EverySeconds int64
	Next         int64 // when it is due, in seconds since 1970
	Runs         int
	Paused       bool `json:",omitzero"` // since version 2
}

// A Command adds, pauses or starts a job.
type Command struct {
	Name         string
	EverySeconds int64 `json:",omitzero"`
	StartAt      int64 `json:",omitzero"`
	Pause        *bool `json:",omitzero"` // since version 2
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
		job.Next, job.Runs = c.StartAt+job.EverySeconds, job.Runs+1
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

// next returns the job that is due first, and when, unless that is after a limit.
func (j *Jobs) next(limit time.Time) (name string, due time.Time) {
	for candidate, job := range j.ByName {
		if at := time.Unix(job.Next, 0); !job.Paused && at.Before(limit) {
			name, limit = candidate, at
		}
	}
	return name, limit
}
