// Package decisions makes every random choice of a run, such as the next fault, a delay, or a client's operation. A
// seed, or a recorded list of choices, therefore determines a run exactly.
package decisions

import (
	"math/bits"

	"github.com/driftless-raft/driftless/sim/internal/runhash"
)

// A Source makes the decisions of one run, either at random from a seed or from a recording.
//
// By convention, zero is the most harmless choice, such as no fault or the shortest delay. A recording that has run out
// yields zeros, and a recorded choice is taken modulo the bound of the draw. Any list of choices is therefore a valid
// run, so the shrinker can edit the list freely.
type Source struct {
	state     uint64 // the state of the random number generator
	Hash      uint64 // the hash of all decisions so far
	position  int    // the index of the next choice to replay
	replay    bool
	Record    bool     // makes Draw append each decision to Choices
	Choices   []uint64 // the decisions that were recorded, or that are to be replayed
	Overrides []uint64 // decisions that Draw returns first, before it uses the seed or Choices
}

// Random returns a source that derives its decisions from a seed.
func Random(seed uint64) Source { return Source{state: seed * 0x9e3779b97f4a7c15} }

// Recorded returns a source that replays recorded decisions.
func Recorded(choices []uint64) Source { return Source{replay: true, Choices: choices} }

// Draw returns a number below bound, which must not be zero.
func (s *Source) Draw(bound uint64) uint64 {
	var choice uint64
	switch {
	case len(s.Overrides) > 0:
		choice = s.Overrides[0] % bound
		s.Overrides = s.Overrides[1:]
	case !s.replay:
		choice, _ = bits.Mul64(s.next(), bound)
	case s.position < len(s.Choices):
		choice = s.Choices[s.position] % bound
		s.position++
	}
	if s.Record {
		s.Choices = append(s.Choices, choice)
	}
	s.Hash = runhash.Mix(s.Hash, choice)
	return choice
}

// next returns the next number of the SplitMix64 generator.
func (s *Source) next() uint64 {
	s.state += 0x9e3779b97f4a7c15
	z := s.state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// Between returns a number from low to high, inclusive. It returns low if high is not greater.
func (s *Source) Between(low, high uint64) uint64 {
	if high <= low {
		return low
	}
	return low + s.Draw(high-low+1)
}

// Chance returns true about ppm times in a million. A chance of zero consumes no decision, so a disabled feature does
// not affect the rest of the run.
func (s *Source) Chance(ppm uint32) bool {
	if ppm == 0 {
		return false
	}
	return s.Draw(Million) >= Million-uint64(min(ppm, Million))
}

// Million is the denominator of chances and clock rates, which are in parts per million.
const Million = 1_000_000
