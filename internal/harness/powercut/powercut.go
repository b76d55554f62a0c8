// Package powercut decides what a power failure does to data that was not synced. It is the model of both simulated
// disks, internal/sim/disk and internal/harness/memfs.
//
// Each change of a directory, each change of a file's size and each sector meets its fate independently of all others.
// A decision of zero never loses anything.
package powercut

// Choices makes the decisions.
type Choices interface {
	// Draw returns a decision below bound, which is not zero.
	Draw(bound uint64) uint64
}

// A Fate is what a power cut does to a sector, or a set of such outcomes. Zero means that the sector has become
// durable.
type Fate uint8

// The fates.
const (
	Lost    Fate = 1 << iota // it holds what it held when it was last durable
	Torn                     // a part of it, from the start, is new
	Garbage                  // it holds anything

	AnyFate = Lost | Torn | Garbage
)

// KeepsName reports whether a creation, rename or removal has become durable. None does so in part.
func KeepsName(c Choices) bool { return c.Draw(2) == 0 }

// KeepsSize reports whether a file's new size has become durable. If not, the file is as its last sync has left it.
func KeepsSize(c Choices) bool { return c.Draw(2) == 0 }

// Sector applies a power cut to a sector that was written but not synced, by updating durable in place. It returns the
// sector's fate, which is zero or one of the allowed fates.
func Sector(c Choices, allowed Fate, durable, written []byte) Fate {
	possible, count := [4]Fate{}, uint64(1)
	for _, fate := range [...]Fate{Lost, Torn, Garbage} {
		if allowed&fate != 0 {
			possible[count] = fate
			count++
		}
	}
	fate := possible[c.Draw(count)]
	switch fate {
	case Lost:
	case Torn:
		copy(durable, written[:c.Draw(uint64(len(written)))])
	case Garbage:
		state := c.Draw(1 << 32)
		for i := range durable { // a linear congruential generator: anything will do
			state = state*6364136223846793005 + 1442695040888963407
			durable[i] = byte(state >> 56)
		}
	default:
		copy(durable, written)
	}
	return fate
}
