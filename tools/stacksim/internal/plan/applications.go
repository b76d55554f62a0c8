package plan

import (
	"math/rand/v2"
	"time"
)

// An Application is a program with a Go client and a host of its own. It keeps one habit through all faults, and must
// be served in the time that the manual promises. Its fields are drawn independently of each other.
type Application struct {
	Habit Habit
	Entry Entry
	// Pause is the longest time between two calls.
	Pause time.Duration
	// Deadline is that of each call.
	Deadline time.Duration
	// Cancels says that each call is followed by one whose context has ended already.
	Cancels bool
	// Restarts says that it gets a new client now and then, which has learned nothing from earlier faults.
	Restarts bool
	// ByteTime is how long a byte occupies its link, or 0.
	ByteTime time.Duration
}

// A Habit is all that an application does.
type Habit string

// The habits.
const (
	Writes       Habit = "writes"
	LargeValues  Habit = "large values"
	Reads        Habit = "reads"
	StaleReads   Habit = "stale reads"
	Watches      Habit = "watches"
	Mirrors      Habit = "mirrors"
	NewWatches   Habit = "new watches" // Each has a new client, and begins at an old revision.
	Locks        Habit = "locks"
	WatchLoops   Habit = "watch loops" // Each change that the watch delivers makes the loop write a key.
	SteadyWrites Habit = "steady writes"
)

// SlowestByteTime is that of 128 kbit/s, the slowest link of docs/program/failover.md.
const SlowestByteTime = time.Second / 16_000

// LongDeadline outlasts every time limit of one or two faults.
const LongDeadline = 40 * time.Second

// ApplicationEntries returns all the routes that an application can take.
func ApplicationEntries() []Entry {
	return []Entry{AllAddresses, Names, Tunnel, Balancer, StickyBalancer, StreamBalancer, StickyStreamBalancer}
}

// addApplications adds one that writes, so that the others have something to watch, and three more.
func (p *Plan) addApplications(random *rand.Rand) {
	c, habits := &p.Cluster, []Habit{Writes}
	for range 4 {
		a := Application{
			Habit:    OneOf(random, habits...),
			Entry:    OneOf(random, append(ApplicationEntries(), AllAddresses, Tunnel, StreamBalancer, StickyStreamBalancer)...),
			Pause:    OneOf(random, time.Second, 4*time.Second),
			Deadline: OneOf(random, 700*time.Millisecond, LongDeadline, LongDeadline),
			Cancels:  random.IntN(3) > 0,
			Restarts: random.IntN(2) == 0,
			ByteTime: OneOf(random, 0, 0, 0, SlowestByteTime/4, SlowestByteTime),
		}
		switch a.Habit {
		case LargeValues: // Such values cost much, and need their time.
			a.Pause = 8 * time.Second
			a.Deadline = LongDeadline
			a.ByteTime = OneOf(random, a.ByteTime, SlowestByteTime)
		case NewWatches:
			a.Pause = 2 * time.Second
			a.Deadline = LongDeadline
			c.LongMemory = 1 + random.Uint32N(uint32(c.Servers))
		case WatchLoops: // Only a balancer of streams leads a watch and a write on one connection to different servers.
			a.Entry = OneOf(random, a.Entry, StreamBalancer)
			a.Pause = time.Second
			a.Deadline = LongDeadline
		case SteadyWrites:
			a.Pause = time.Second
			a.Deadline = time.Second
			a.ByteTime = 0
		}
		p.Load.Applications = append(p.Load.Applications, a)
		habits = c.habits()
	}
	if c.Machine != Store && c.LogEntries > 512 && p.Load.ValueBytes <= 40_000 {
		c.LogBytes = 4 << 20
	}
}

func (c *Cluster) habits() []Habit {
	switch c.Machine {
	case Store:
		return []Habit{LargeValues, Reads, StaleReads, StaleReads, Watches, Mirrors, NewWatches, NewWatches, Locks, WatchLoops, WatchLoops, SteadyWrites}
	case Typed: // It encodes each command many times.
		return []Habit{Writes, Reads, StaleReads}
	}
	return []Habit{Writes, LargeValues, Reads, Reads, StaleReads, StaleReads, SteadyWrites}
}
