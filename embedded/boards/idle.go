//go:build unix

package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/driftless-raft/driftless/internal/harness/verdict"
)

// idlePeriod is how long boards are observed without client load.
const idlePeriod = 4 * time.Second

// idleWakeups counts the wakeups of idle boards per minute, by cause.
type idleWakeups struct {
	Leader    wakeups `json:"leader"`
	Followers wakeups `json:"followers"` // each, on average
}

type wakeups struct {
	All       int `json:"all"`
	Frames    int `json:"frames_received"`
	Deadlines int `json:"deadlines"`
}

// counters holds values from a board's stats command.
type counters struct{ at, sleeps, frames, deadlines int }

// measureIdleWakeups finds out whether boards wake up for anything but frames and deadlines.
func (f *fleet) measureIdleWakeups(ctx context.Context) (*idleWakeups, error) {
	before, after := make([]counters, len(f.boards)), make([]counters, len(f.boards))
	now, err := f.awaitStableLeader(ctx)
	if err == nil {
		err = f.readCounters(ctx, before)
	}
	if err == nil {
		err = pause(ctx, idlePeriod)
	}
	if err == nil {
		err = f.readCounters(ctx, after)
	}
	if err != nil {
		return nil, err
	}
	var result idleWakeups
	for i, b := range f.boards {
		spent := counters{
			after[i].at - before[i].at, after[i].sleeps - before[i].sleeps,
			after[i].frames - before[i].frames, after[i].deadlines - before[i].deadlines,
		}
		// Allow a wakeup for each byte of the stats command, and one for a
		// wraparound of the clock.
		if spent.sleeps > spent.frames+spent.deadlines+len("#123456 stats\n")+1 {
			return nil, verdict.FindingError(fmt.Sprintf("%v had nothing to do and woke up %d times, for %d frames and %d deadlines",
				b, spent.sleeps, spent.frames, spent.deadlines))
		}
		if b.number == now.leader {
			result.Leader.add(spent, 1)
		} else {
			result.Followers.add(spent, len(f.boards)-1)
		}
	}
	return &result, nil
}

// add adds one board's share to an average over several boards.
func (w *wakeups) add(c counters, of int) {
	minute := func(count int) int { return count * int(time.Minute/time.Microsecond) / c.at / of }
	w.All += minute(c.sleeps)
	w.Frames += minute(c.frames)
	w.Deadlines += minute(c.deadlines)
}

// readCounters reads the counters of all boards.
func (f *fleet) readCounters(ctx context.Context, into []counters) error {
	for i, b := range f.boards {
		answer, err := f.execute(ctx, b, "stats")
		if err != nil {
			return err
		}
		c := &into[i]
		fields := map[string]*int{"us": &c.at, "sleeps": &c.sleeps, "received": &c.frames}
		for word := range strings.FieldsSeq(answer) {
			key, value, _ := strings.Cut(word, "=")
			if field := fields[key]; field != nil {
				*field, err = strconv.Atoi(value)
			}
			if key == "polls" {
				c.deadlines, err = due(value)
			}
			if err != nil {
				return verdict.FindingError(fmt.Sprintf("%v printed an invalid counter: %s", b, word))
			}
		}
	}
	return nil
}

// due sums the deadline-triggered polls of all tasks. The shell prints each
// task as woken+due.
func due(polls string) (int, error) {
	sum := 0
	for task := range strings.SplitSeq(polls, ",") {
		_, text, _ := strings.Cut(task, "+")
		count, err := strconv.Atoi(text)
		if err != nil {
			return 0, err
		}
		sum += count
	}
	return sum, nil
}
