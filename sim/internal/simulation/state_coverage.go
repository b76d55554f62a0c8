package simulation

import (
	"github.com/driftless-raft/driftless/sim/internal/cluster"
	"github.com/driftless-raft/driftless/sim/internal/runhash"
)

const (
	// sampleEvery is the number of events between samples of the state.
	sampleEvery = 16
	// statesMax bounds the memory of a StateCoverage to 128 MiB.
	statesMax = 1 << 24
)

// A StateCoverage is the set of abstract states that runs have reached: the roles, and the relative
// order of terms and logs, ignoring absolute numbers and server IDs. While it grows, runs still
// cover new ground. It belongs to one goroutine; the zero value is empty.
type StateCoverage struct {
	slots []uint64 // open addressing; zero is a free one
	count int
	full  bool
}

// Add adds the states of a run whose options ask for States.
func (c *StateCoverage) Add(r *Result) {
	for _, state := range r.states {
		c.put(state)
	}
}

// States is how many there are.
func (c *StateCoverage) States() int { return c.count }

// Full reports whether there were more than it keeps.
func (c *StateCoverage) Full() bool { return c.full }

func (c *StateCoverage) put(state uint64) {
	if 4*(c.count+1) > 3*len(c.slots) {
		if len(c.slots) == statesMax {
			c.full = true
			return
		}
		c.grow()
	}
	for at := state; ; at++ {
		slot := &c.slots[at&uint64(len(c.slots)-1)]
		if *slot == state {
			return
		}
		if *slot == 0 {
			*slot = state
			c.count++
			return
		}
	}
}

func (c *StateCoverage) grow() {
	before := c.slots
	c.slots = make([]uint64, max(1<<12, 2*len(before)))
	c.count = 0
	for _, state := range before {
		if state != 0 {
			c.put(state)
		}
	}
}

// recentStates is how many of the latest states a run remembers, so that it does
// not list them again and again.
const recentStates = 1 << 10

// abstractStates are the abstract states of one run.
type abstractStates struct {
	listed []uint64
	recent [recentStates]uint64
}

func (a *abstractStates) reset() {
	a.listed = nil
	a.recent = [recentStates]uint64{}
}

// take lists the present state, unless it was listed lately.
func (a *abstractStates) take(sim *Simulation) {
	state := sim.abstractStateHash()
	if place := &a.recent[state%recentStates]; *place != state {
		*place = state
		a.listed = append(a.listed, state)
	}
}

// abstractStateHash is the present state, folded: a sum over the servers, so that their order
// does not matter, of each one's role and how its term and its log stand to the
// others'.
func (s *Simulation) abstractStateHash() uint64 {
	sum := uint64(1)
	for _, server := range s.Servers[:s.Count] {
		sum += s.abstractServer(server, s.Servers[:s.Count])
	}
	return max(sum, 1)
}

func (s *Simulation) abstractServer(server *cluster.Server, all []*cluster.Server) uint64 {
	var terms, logs, lasts uint64 // how many servers' are lower
	mine := server.LastTerm()
	for _, other := range all {
		if other.LastState.Term < server.LastState.Term {
			terms++
		}
		theirs := other.LastTerm()
		if theirs < mine {
			logs++
		}
		if theirs == mine && other.LastState.Last < server.LastState.Last {
			lasts++
		}
	}
	shape := terms | logs<<4 | lasts<<8 | uint64(server.LastState.Role)<<12
	for i, holds := range [...]bool{
		server.Up,
		server.LastState.Commit == server.LastState.Last,
		mine == server.LastState.Term,
		server.LastState.Configuration.Outgoing != 0,
		server.IsVoter(),
	} {
		if holds {
			shape |= 1 << (16 + i)
		}
	}
	return runhash.Mix(shape, 0x616273747261)
}
