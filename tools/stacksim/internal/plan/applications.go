package plan

import (
	"math/rand/v2"
	"time"
)

// An Application is a simulated program with its own Go client and host. It keeps the same usage pattern through all faults, and
// must be served within the time that the manual promises. Most of its fields are drawn independently of each other.
type Application struct {
	Habit Habit
	Entry Entry
	// Pause is the longest time for which the application sleeps before each call.
	Pause time.Duration
	// Deadline is the timeout of a call, except while the disks are slow, when LongDeadline applies.
	Deadline time.Duration
	// Cancels makes the application follow each call with a read whose context is already cancelled.
	Cancels bool
	// Restarts makes the application replace its client now and then, so that the client has learned nothing from earlier faults.
	Restarts bool
	// ByteTime is how long the application's link takes to carry one byte. Zero means unlimited bandwidth.
	ByteTime time.Duration
}

// A Habit is an application's usage pattern: the kind of call that it keeps making.
type Habit string

// These are the usage patterns of applications.
const (
	Writes       Habit = "writes"
	LargeValues  Habit = "large values"
	Reads        Habit = "reads"
	StaleReads   Habit = "stale reads"
	Watches      Habit = "watches"
	Mirrors      Habit = "mirrors"
	NewWatches   Habit = "new watches" // Each watch uses a new client, and begins at an old revision.
	Locks        Habit = "locks"
	WatchLoops   Habit = "watch loops" // The application writes a key for each change that its watch delivers.
	SteadyWrites Habit = "steady writes"
)

// SlowestByteTime is the time per byte at 128 kbit/s, the slowest link that docs/program/failover.md supports.
const SlowestByteTime = time.Second / 16_000

// LongDeadline is a timeout that is well above the failover times in docs/program/failover.md.
const LongDeadline = 40 * time.Second

// ApplicationEntries returns all the ways in which an application can reach the cluster.
func ApplicationEntries() []Entry {
	return []Entry{AllAddresses, Names, Tunnel, Balancer, StickyBalancer, StreamBalancer, StickyStreamBalancer}
}

// addApplications adds four applications. The first always writes, so that the others have changes to watch.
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
		case LargeValues: // Large values are expensive to simulate, and take long to transfer.
			a.Pause = 8 * time.Second
			a.Deadline = LongDeadline
			a.ByteTime = OneOf(random, a.ByteTime, SlowestByteTime)
		case NewWatches:
			a.Pause = 2 * time.Second
			a.Deadline = LongDeadline
			c.LongHistoryServer = 1 + random.Uint32N(uint32(c.Servers))
		case WatchLoops: // Only a gRPC load balancer sends a watch and a write of one connection to different servers.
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
		return []Habit{
			LargeValues, Reads, StaleReads, StaleReads, Watches, Mirrors, NewWatches, NewWatches, Locks,
			WatchLoops, WatchLoops, SteadyWrites,
		}
	case Typed: // Large or frequent writes would be expensive, because a typed machine encodes each command many times.
		return []Habit{Writes, Reads, StaleReads}
	}
	return []Habit{Writes, LargeValues, Reads, Reads, StaleReads, StaleReads, SteadyWrites}
}
