package server

import (
	"math"
	"time"
)

// Durations is a histogram of durations, with exponential buckets. The zero value is an empty histogram.
//
// The first bucket holds the durations up to 2⁻²⁰ seconds, which is about a microsecond. The upper bound of each
// further bucket is about 19% higher, so that the bound doubles every [BucketsPerDoubling] buckets, and a quantile can be
// estimated to within 10%. The last bucket has the bound 64 seconds, but also holds all longer durations.
type Durations struct {
	// Counts holds the number of durations in each bucket. The counts are not cumulative.
	Counts [durationBuckets]uint64
	// Sum is the total of all counted durations.
	Sum time.Duration
}

// BucketsPerDoubling is the number of buckets of [Durations] between any duration and twice that duration.
const BucketsPerDoubling = 4

const (
	firstOctave     = -20
	lastOctave      = 6
	durationBuckets = 1 + (lastOctave-firstOctave)*BucketsPerDoubling
)

// Bound returns the inclusive upper bound of the bucket Counts[bucket], in seconds. All histograms have the same
// bounds.
func (*Durations) Bound(bucket int) float64 {
	return math.Exp2(firstOctave + float64(bucket)/BucketsPerDoubling)
}

// add counts a duration. It is not safe for concurrent use.
func (d *Durations) add(took time.Duration) {
	d.Counts[bucketOf(took)]++
	d.Sum += max(took, 0)
}

// bucketOf returns the index of the bucket for a duration. Its constants are 2^(-4/4), 2^(-3/4), 2^(-2/4) and 2^(-1/4).
func bucketOf(took time.Duration) int {
	fraction, octave := math.Frexp(took.Seconds()) // The duration is fraction × 2^octave, with 1/2 ≤ fraction < 1.
	within := 0
	switch {
	case took <= 0:
		return 0
	case fraction <= 0.5:
		within = -4
	case fraction <= 0.5946035575013605:
		within = -3
	case fraction <= 0.7071067811865476:
		within = -2
	case fraction <= 0.8408964152537145:
		within = -1
	}
	return min(max((octave-firstOctave)*BucketsPerDoubling+within, 0), durationBuckets-1)
}
