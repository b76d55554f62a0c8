package server

import (
	"math"
	"time"
)

// Durations is a histogram. The first bucket holds durations below 2⁻²⁰ seconds, about a microsecond.
// The bound of each further one is higher by a fourth of an octave, so that quantiles are known to within
// a tenth. The last one, up to 64 seconds, also holds everything longer.
type Durations struct {
	Counts [durationBuckets]uint64
	Sum    time.Duration
}

// BucketsPerOctave is how many buckets of [Durations] there are between a duration and twice that.
const BucketsPerOctave = 4

const (
	firstOctave     = -20
	lastOctave      = 6
	durationBuckets = 1 + (lastOctave-firstOctave)*BucketsPerOctave
)

// Bound returns the longest duration of a bucket, in seconds.
func (*Durations) Bound(bucket int) float64 {
	return math.Exp2(firstOctave + float64(bucket)/BucketsPerOctave)
}

// add counts a duration. It belongs to one goroutine.
func (d *Durations) add(took time.Duration) {
	d.Counts[bucketOf(took)]++
	d.Sum += max(took, 0)
}

func bucketOf(took time.Duration) int {
	fraction, octave := math.Frexp(took.Seconds()) // from 1/2 up to 1, times 2 to that power
	within := 0
	switch {
	case took <= 0:
		return 0
	case fraction <= 0.5:
		within = -4
	case fraction <= 0.5946035575013605: // 2^(-3/4)
		within = -3
	case fraction <= 0.7071067811865476:
		within = -2
	case fraction <= 0.8408964152537145:
		within = -1
	}
	return min(max((octave-firstOctave)*BucketsPerOctave+within, 0), durationBuckets-1)
}
