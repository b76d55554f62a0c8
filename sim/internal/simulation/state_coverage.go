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

// A StateCoverage is the set of abstract states that runs have reached. An abstract state consists of the servers'
// roles and the relative order of their terms and logs, ignoring absolute numbers and server IDs. As long as the set
// grows, further seeds still test new situations.
//
// The zero value is an empty set. A StateCoverage is not safe for concurrent use.
type StateCoverage struct {
	slots []uint64 // a hash table with open addressing, in which 0 marks a free slot
	count int
	full  bool
}

// Add adds the abstract states of a run. A run collects them only if the option States is set.
func (c *StateCoverage) Add(r *Result) {
	for _, state := range r.states {
		c.put(state)
	}
}

// States returns the number of distinct states in the set.
func (c *StateCoverage) States() int { return c.count }

// Full reports whether the set has reached its memory limit, and has dropped states.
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

// recentStates is the size of a run's cache of recent states, which keeps most duplicates out of the run's list.
const recentStates = 1 << 10

// abstractStates collects the hashes of the abstract states that one run goes through.
type abstractStates struct {
	listed []uint64
	recent [recentStates]uint64
}

func (a *abstractStates) reset() {
	a.listed = nil
	a.recent = [recentStates]uint64{}
}

// take adds the current state to the list, unless the state is in the cache of recent states.
func (a *abstractStates) take(sim *Simulation) {
	state := sim.abstractStateHash()
	if place := &a.recent[state%recentStates]; *place != state {
		*place = state
		a.listed = append(a.listed, state)
	}
}

// abstractStateHash returns a hash of the current abstract state, which is never 0. It adds up the servers' hashes, so
// that the order of the servers does not matter.
func (s *Simulation) abstractStateHash() uint64 {
	sum := uint64(1)
	for _, server := range s.Servers[:s.Count] {
		sum += s.abstractServer(server, s.Servers[:s.Count])
	}
	return max(sum, 1)
}

// abstractServer hashes a server's role, the rank of its term and log among all servers, and a few flags.
func (s *Simulation) abstractServer(server *cluster.Server, all []*cluster.Server) uint64 {
	// These count the servers with a lower term, with a lower last log term, and with the same last log term but a
	// shorter log.
	var terms, logs, lasts uint64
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
