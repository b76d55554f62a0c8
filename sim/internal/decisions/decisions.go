// Package decisions makes every choice of a run: which fault, which delay, what a client does.
// A seed, or a recorded list of choices, therefore names a run exactly.
package decisions

import (
	"math/bits"

	"github.com/driftless-raft/driftless/sim/internal/runhash"
)

// A Source makes the decisions of one run, either at random from a seed or as they were
// recorded. Zero is always the quiet choice (no fault, the shortest delay), so a recording that
// has run out, or whose decision no longer fits its bound, calms the run down instead of
// breaking it.
type Source struct {
	state     uint64
	Hash      uint64 // of all decisions
	position  int
	replay    bool
	Record    bool     // append decisions to Choices
	Choices   []uint64 // as recorded, or to be replayed
	Overrides []uint64 // overrides the next decisions
}

// Random makes decisions up from a seed.
func Random(seed uint64) Source { return Source{state: seed * 0x9e3779b97f4a7c15} }

// Recorded makes decisions as they were recorded.
func Recorded(choices []uint64) Source { return Source{replay: true, Choices: choices} }

// Draw is a decision below bound, which must not be zero.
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

// next is splitmix64.
func (s *Source) next() uint64 {
	s.state += 0x9e3779b97f4a7c15
	z := s.state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// Between is a decision from low up to high, both included.
func (s *Source) Between(low, high uint64) uint64 {
	if high <= low {
		return low
	}
	return low + s.Draw(high-low+1)
}

// Chance is true about ppm times in a million. What can't happen costs no
// decision.
func (s *Source) Chance(ppm uint32) bool {
	if ppm == 0 {
		return false
	}
	return s.Draw(Million) >= Million-uint64(min(ppm, Million))
}

// Million is what chances and clock rates are parts of.
const Million = 1_000_000
