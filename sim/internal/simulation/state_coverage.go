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
func (s *StateCoverage) Add(r *Result) {
	for _, state := range r.states {
		s.put(state)
	}
}

// States is how many there are.
func (s *StateCoverage) States() int { return s.count }

// Full reports whether there were more than it keeps.
func (s *StateCoverage) Full() bool { return s.full }

func (s *StateCoverage) put(state uint64) {
	if 4*(s.count+1) > 3*len(s.slots) {
		if len(s.slots) == statesMax {
			s.full = true
			return
		}
		s.grow()
	}
	for at := state; ; at++ {
		slot := &s.slots[at&uint64(len(s.slots)-1)]
		if *slot == state {
			return
		}
		if *slot == 0 {
			*slot = state
			s.count++
			return
		}
	}
}

func (s *StateCoverage) grow() {
	before := s.slots
	s.slots, s.count = make([]uint64, max(1<<12, 2*len(before))), 0
	for _, state := range before {
		if state != 0 {
			s.put(state)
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

func (p *abstractStates) reset() { p.listed, p.recent = nil, [recentStates]uint64{} }

// take lists the present state, unless it was listed lately.
func (p *abstractStates) take(w *Simulation) {
	state := w.abstractStateHash()
	if place := &p.recent[state%recentStates]; *place != state {
		*place = state
		p.listed = append(p.listed, state)
	}
}

// abstractStateHash is the present state, folded: a sum over the servers, so that their order
// does not matter, of each one's role and how its term and its log stand to the
// others'.
func (w *Simulation) abstractStateHash() uint64 {
	sum := uint64(1)
	for _, s := range w.Servers[:w.Count] {
		sum += w.abstractServer(s, w.Servers[:w.Count])
	}
	return max(sum, 1)
}

func (w *Simulation) abstractServer(s *cluster.Server, all []*cluster.Server) uint64 {
	var terms, logs, lasts uint64 // how many servers' are lower
	mine := s.LastTerm()
	for _, other := range all {
		if other.LastState.Term < s.LastState.Term {
			terms++
		}
		its := other.LastTerm()
		if its < mine {
			logs++
		}
		if its == mine && other.LastState.Last < s.LastState.Last {
			lasts++
		}
	}
	shape := terms | logs<<4 | lasts<<8 | uint64(s.LastState.Role)<<12
	for i, holds := range [...]bool{
		s.Up, s.LastState.Commit == s.LastState.Last, mine == s.LastState.Term, s.LastState.Configuration.Outgoing != 0, s.IsVoter(),
	} {
		if holds {
			shape |= 1 << (16 + i)
		}
	}
	return runhash.Mix(shape, 0x616273747261)
}
